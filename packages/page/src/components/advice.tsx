/** The findings of `status` and the steps that it suggests. */
import type { LiveCluster } from '@etcd-agent/coordinator';
import { useEffect, useRef, useState } from 'preact/hooks';
import { adviceParts } from '../model/advice.js';
import { pluralize, sentenceCase } from '../model/text.js';
import { Badge } from './icon.js';
import { Panel } from './panel.js';

export function Advice({ cluster, isStale }: { cluster: LiveCluster; isStale: boolean }) {
  const { verdict, problems, advice, runningCommand } = cluster;
  const steps = advice.filter(({ kind }) => kind === 'next').map(({ text }) => text);
  const findings = [...problems, ...advice.filter(({ kind }) => kind === 'note').map(({ text }) => text)];
  const hasNothingToReport = verdict === 'ok' && steps.length === 0 && findings.length === 0;
  const counts = findings.length > 0 && <span class="aside">{pluralize(findings.length, 'finding')}</span>;
  return (
    <Panel id="advice" title="What to do" aside={counts}>
      {runningCommand !== null && !hasNothingToReport && (
        <p class="calm">
          <Badge tone="busy" word="Let the running command finish" />
        </p>
      )}
      {hasNothingToReport && (
        <p class="calm">
          {isStale ? (
            <Badge tone="unknown" word="Unknown until the data is current" />
          ) : (
            <Badge tone="good" word="No action is needed" />
          )}
        </p>
      )}
      {steps.length > 0 && (
        <ul class="rows">
          {[...new Set(steps)].map((text) => (
            <li key={text}>
              <AdviceStep text={text} />
            </li>
          ))}
        </ul>
      )}
      {findings.length > 0 && (
        <>
          <h3>{steps.length > 0 || runningCommand !== null ? 'Findings' : 'Review these findings'}</h3>
          <ul class="findings">
            {[...new Set(findings)].map((text) => (
              <li key={text}>{text}</li>
            ))}
          </ul>
        </>
      )}
    </Panel>
  );
}

export function AdviceStep({ text }: { text: string }) {
  return (
    <div class="step">
      {adviceParts(text).map((part, index) =>
        part.kind === 'command' ? (
          <Command key={index} text={part.text} />
        ) : (
          <p key={index} class={part.kind}>
            {index === 0 ? sentenceCase(part.text) : part.text}
          </p>
        ),
      )}
    </div>
  );
}

function Command({ text }: { text: string }) {
  const [result, setResult] = useState<'Copied' | 'Selected'>();
  const code = useRef<HTMLElement>(null);
  useEffect(() => {
    const timer = setTimeout(() => setResult(undefined), 2_000);
    return () => clearTimeout(timer);
  }, [result]);
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(text);
      setResult('Copied');
    } catch {
      // The browser denied access to the clipboard, so leave the copying to the user.
      getSelection()?.selectAllChildren(code.current!);
      setResult('Selected');
    }
  };
  return (
    <div class="command">
      <code ref={code}>{text}</code>
      <button type="button" aria-label={`Copy ${text}`} onClick={() => void copy()}>
        {result ?? 'Copy'}
      </button>
      <output class="spoken">{result}</output>
    </div>
  );
}
