import { expect, test } from 'vitest';
import { clusterStatus } from '../../cluster/status/cluster-status.js';
import { caRotationLines } from '../../cluster/status/security/rotation.js';
import { withRotationStage } from '../../store/ca/plan/rotation-stages.js';
import { healStatusOf, peerView } from '../../testing/healing.js';
import { statusFactsOf } from '../../testing/status-facts.js';
import { statusDocument, statusNotes, statusPage } from './status.js';

const unresponsive = { agent: 'up', agentForMs: 0, etcd: 'silent', etcdForMs: 60_000 } as const;

test('etcd is not reported as down on a node that an operator removed', () => {
  const view = peerView('n1', { sights: [{ node: 'n2', ...unresponsive }] });
  const report = (node: string) => (node === 'n1' ? { view } : {});
  const page = (removed: readonly string[]) => statusPage(clusterStatus(statusFactsOf({ removed, report })));
  expect(page([])).toContain('etcd on n2: down for 60s');
  expect(page(['n2'])).not.toContain('etcd on n2');
  expect(page(['n2'])).toContain('removed by an operator: n2');
});

test.each([
  ['trusting', ['certs rotate-ca']],
  ['issuing', ['certs rotate-ca']],
  ['restarting', ['certs rotate-ca']],
  ['overlapping', ['restart --pending', 'certs rotate-ca --finish']],
  ['dropping', ['certs rotate-ca']],
  ['finishing', ['certs rotate-ca --finish']],
  ['aborting', ['certs rotate-ca --abort']],
] as const)(
  'during a CA rotation in stage %s with a pending restart, the status command suggests %j',
  (stage, commands) => {
    const rotation = withRotationStage({ startedAt: '', former: { etcd: 'key' } }, stage);
    const facts = statusFactsOf({ agent: { pendingRestart: { settings: [], trust: true, program: false } } });
    const status = clusterStatus({ ...facts, rotation });
    expect(caRotationLines(rotation)).toEqual([expect.stringContaining(`(etcd), stage ${stage}:`)]);
    expect(statusNotes(status).map((line) => String(line).replace(/^next: coordinator | +#.*/g, ''))).toEqual(
      commands,
    );
  },
);

test('before a bootstrap, the "adopt take" command is suggested only if etcd already runs on a host', () => {
  const first = (state: string) =>
    statusNotes(clusterStatus({ ...statusFactsOf({ agent: { state } }), record: undefined })).map(String)[0];
  expect(first('active')).toMatch(/ adopt take$/);
  expect(first('inactive')).toMatch(/ bootstrap$/);
});

test.each([true, false])(
  'restore undo is suggested unless the operation can only be resumed (resume only: %s)',
  (isResumeOnly) => {
    const waiting = [{ rule: 'operation', reason: 'a restore is in progress', evidence: {} }];
    const facts = statusFactsOf({ report: (node) => ({ healing: healStatusOf(node, { waiting }) }) });
    const operation = {
      id: '1',
      nodes: [],
      kind: 'restore',
      title: 'a restore',
      resume: 'coordinator restore --resume',
      canUndo: !isResumeOnly,
    } as const;
    const status = clusterStatus({ ...facts, operation });
    for (const output of [statusNotes(status).join(), JSON.stringify(statusDocument(status))]) {
      expect(output).toContain('restore --resume');
      expect(output.includes('restore undo')).toBe(!isResumeOnly);
    }
  },
);
