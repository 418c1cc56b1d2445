/** Checks that every situation has a cause and a next step, and that every suggested command exists. */
import { type DecisionEvidence, waitCauses, waitRules } from '@etcd-agent/protocol';
import { afterEach, describe, expect, it } from 'vitest';
import { commandsUsingState, program } from '../../cli/program/program.js';
import { commandLinePattern, commandUsageError } from '../../testing/named-commands.js';
import { adviceForBlockedHealing, adviceForSituation, adviceStepTexts } from './advice.js';
import { situationAdvice } from './situations.js';
import {
  addStateFlag,
  coordinator,
  rerunCommand,
  rerunCommandWithoutDryRun,
  setCommandArgs,
  setStateFlag,
} from './suggested-commands.js';

const about = { node: 'etcd1' };
const names = [
  ...waitRules,
  ...waitCauses,
  ...(Object.keys(situationAdvice) as (keyof typeof situationAdvice)[]),
];

describe('the advice for each known problem states a cause and suggests valid commands', () => {
  it.each(names)('%s', (name) => {
    const advice = adviceForSituation(name, about);
    const next = adviceStepTexts(advice);
    expect(advice.cause).toMatch(/[^.\s]$/);
    expect(next.length).toBeGreaterThan(0);
    const commands = next.flatMap((line) => [...line.matchAll(commandLinePattern)].map(([words]) => words));
    expect(commands.map(commandUsageError).filter((why) => why !== undefined)).toEqual([]);
    expect(next.join('\n')).toMatch(/coordinator |on etcd1: /);
    // `explain` must offer more than a pointer to itself.
    expect(adviceStepTexts(advice, 'explain')).not.toEqual([]);
    // Neither report suggests itself.
    expect(adviceStepTexts(advice, 'explain').join('\n')).not.toMatch(/coordinator explain etcd1$/m);
    expect(adviceStepTexts(advice, 'status').join('\n')).not.toMatch(/coordinator status$/m);
  });
});

describe('advice for an agent whose healing is blocked', () => {
  it('is selected by the reported cause, or by the blocked action if the cause is missing or unknown', () => {
    const masked = adviceForSituation('masked', about);
    const start = adviceForSituation('startEtcd', about);
    expect(adviceForBlockedHealing({ rule: 'startEtcd', cause: 'masked' }, about)).toEqual(masked);
    expect(adviceForBlockedHealing({ rule: 'startEtcd' }, about)).toEqual(start);
    expect(adviceForBlockedHealing({ rule: 'startEtcd', cause: 'ofTomorrow' }, about)).toEqual(start);
    expect(adviceForBlockedHealing({ rule: 'ofTomorrow' }, about)).toBeUndefined();
  });

  it.each(waitRules.filter((rule) => rule.startsWith('rejoin')))(
    'also says why the repair %s is needed',
    (rule) => {
      expect(adviceForBlockedHealing({ rule, cause: 'masked' }, about)?.cause).toBe(
        `${adviceForSituation(rule, about).cause}; ${adviceForSituation('masked', about).cause}`,
      );
    },
  );

  it('replaces every member that is not known to have the chosen data, largest side first', () => {
    const evidence = { side1: 'a b', side2: 'c', side3: 'd', notCompared: 'e', canReplace: true };
    const steps = adviceStepTexts(adviceForSituation('dataDisputed', { ...about, evidence }));
    expect(steps.at(-1)?.replaceAll('coordinator member ', '')).toBe(
      'to keep the data of d: move-leader d && replace a && replace b && replace c && replace e',
    );
  });

  it('uses the log command that the agent reports, and defaults to journalctl', () => {
    const log = 'tail -n 100 /srv/agent/etcd.log';
    const firstStep = (evidence: DecisionEvidence) =>
      adviceForBlockedHealing({ rule: 'etcdCrashes', cause: 'startsFail', evidence }, about)?.steps[0]?.text;
    expect(firstStep({ log })).toBe(`check the etcd log on etcd1: ${log}`);
    expect(firstStep({})).toBe('check the etcd log on etcd1: journalctl -u etcd -n 50');
  });
});

describe('a printed command', () => {
  afterEach(() => {
    setStateFlag(undefined);
    setCommandArgs([]);
  });

  it('has no --state if the state directory comes from the environment or the default', () => {
    expect(coordinator()).toBe('coordinator');
    expect(addStateFlag('next: coordinator status')).toBe('next: coordinator status');
  });

  it('includes the given --state, quoted for the shell', () => {
    setStateFlag("/srv/ann's test");
    expect(`${coordinator()} status`).toBe(`coordinator --state '/srv/ann'\\''s test' status`);
  });

  it('gets --state in text from an agent, only in commands that need it', () => {
    setStateFlag('TEST');
    expect(
      addStateFlag('if it does not come back: coordinator member remove etcd1; coordinator status'),
    ).toBe(
      'if it does not come back: coordinator --state TEST member remove etcd1; coordinator --state TEST status',
    );
    expect(addStateFlag('eval "$(coordinator env)"')).toBe('eval "$(coordinator --state TEST env)"');
    for (const text of [
      'waiting for the coordinator',
      'use the coordinator state that made it',
      'coordinator --state OTHER status',
      'coordinator playground up',
      'coordinator state import FILE --state NEWDIR',
    ])
      expect(addStateFlag(text)).toBe(text);
  });

  it('keeps the original options when suggested for a rerun, so that its scope does not grow', () => {
    const rerun = (...words: string[]) => {
      setCommandArgs(words);
      return rerunCommand('--yes');
    };
    expect(rerun('snapshot', 'prune', '--keep', '20', '--max-age=90d')).toBe(
      'coordinator snapshot prune --keep 20 --max-age=90d --yes',
    );
    expect(rerun('restore', "ann's.db", '--without', 'etcd2', '-y', '--confirm', 'other')).toBe(
      "coordinator restore 'ann'\\''s.db' --without etcd2 --yes",
    );
    expect(rerun('data', 'delete', '--', '-x', '--yes')).toBe('coordinator data delete --yes -- -x --yes');
    setStateFlag('TEST');
    expect(rerun('--state', 'TEST', 'compact', '--revision', '7')).toBe(
      'coordinator --state TEST compact --revision 7 --yes',
    );
    expect(rerun('compact', '--state=TEST')).toBe('coordinator --state TEST compact --yes');
  });

  it('stays a dry run after a refusal, and makes the change only after a successful dry run', () => {
    setCommandArgs(['restart', '--dry-run', 'etcd1']);
    expect(rerunCommand()).toBe('coordinator restart etcd1 --dry-run');
    expect(rerunCommand('--dry-run')).toBe('coordinator restart etcd1 --dry-run');
    expect(rerunCommandWithoutDryRun()).toBe('coordinator restart etcd1');
    setCommandArgs(['data', 'delete', '--', '--dry-run']);
    expect(rerunCommand()).toBe('coordinator data delete -- --dry-run');
  });

  it('gets --state for every subcommand that uses a state directory', () => {
    const own = ['template', 'playground', 'state', 'help'];
    const all = program.commands.map((each) => each.name()).filter((name) => !own.includes(name));
    expect([...commandsUsingState].sort()).toEqual(all.sort());
  });
});
