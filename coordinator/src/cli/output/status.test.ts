import { expect, test } from 'vitest';
import type { ClusterStatus } from '../../cluster/status/cluster-status.js';
import { rotationLines } from '../../cluster/status/security/rotation.js';
import { atStage } from '../../store/ca/plan/rotation-stages.js';
import { statusNotes, statusPage } from './status.js';

const agent = (name: string) => ({
  ...{ name, address: '10.0.0.1:2400', connected: true, state: 'running' },
  pendingRestart: null,
});
const silent = { agent: 'up', agentForMs: 0, etcd: 'silent', etcdForMs: 60_000 } as const;

test('etcd is not reported as down on a node that an operator removed', () => {
  const page = (unwanted: readonly string[]) =>
    statusPage({
      ...{ name: 'test', verdict: 'ok', quorum: { voters: 2, healthy: 2, needed: 2 } },
      record: { clusterId: 'c', unwanted },
      ...{ leader: 'n1', alarms: [], members: [], withoutVoter: [], healing: [], advice: [] },
      agents: ['n1', 'n2'].map(agent),
      reachability: [{ by: 'n1', node: 'n2', ...silent }],
      snapshots: { every: null, newest: null, overdue: false, failures: [] },
      uploads: null,
      diskBudgets: [],
      certificates: [],
      failedWrites: [],
      slowMembers: [],
      lowDisks: [],
      recentCrashes: [],
      rewrittenFiles: [],
      hardening: [],
      trust: { tlsFailures: [], stale: [] },
    } as unknown as ClusterStatus);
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
    const rotation = atStage({ startedAt: '', former: { etcd: 'key' } }, stage);
    const status = {
      ...{ verdict: 'ok', record: {}, rotation, trust: { next: [] }, snapshots: { overdue: false } },
      uploads: null,
      diskBudgets: [],
      ...{ members: [], advice: [], certificates: [], failedWrites: [], rewrittenFiles: [] },
      agents: [{ ...agent('n1'), pendingRestart: { settings: [], trust: true } }],
    } as unknown as ClusterStatus;
    expect(rotationLines(rotation)).toEqual([expect.stringContaining(`(etcd), stage ${stage}:`)]);
    expect(
      statusNotes(status, []).map((line) => String(line).replace(/^next: coordinator | +#.*/g, '')),
    ).toEqual(commands);
  },
);

test('before a bootstrap, the "adopt take" command is suggested only if etcd already runs on a host', () => {
  const first = (state: string) =>
    statusNotes(
      { trust: { next: [] }, agents: [{ ...agent('n1'), state }] } as unknown as ClusterStatus,
      [],
    ).map(String)[0];
  expect(first('active')).toMatch(/ adopt take$/);
  expect(first('inactive')).toMatch(/ bootstrap$/);
});
