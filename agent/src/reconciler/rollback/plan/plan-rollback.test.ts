import { expect, it } from 'vitest';
import type { ObservedState } from '../../../heal/plan/observed-state.js';
import {
  type cluster,
  journal,
  observed,
  peer,
  stoppedState,
  testMemberId,
  unreachablePeer,
} from '../../../heal/plan/testdata/observed-states.js';
import { type ConfigTrialFacts, canServe, planRollback } from './plan-rollback.js';

const facts = (change: Partial<ConfigTrialFacts>): ConfigTrialFacts => ({
  observed: observed(),
  failingMs: 0,
  databaseBytes: 0,
  lowersQuota: false,
  hasPreviousAddress: true,
  versions: undefined,
  ...change,
});
const crashing = (inARow: number, code = 'flags', corruptInARow = 0) =>
  observed({
    ...stoppedState({ kind: 'restarting' }),
    crashes: { inARow, notStarted: undefined, retryInMs: 100 },
    exits: { corruptInARow, code, text: 'bad value' },
  });
const full = observed({
  cluster: {
    ...(observed().cluster as ReturnType<typeof cluster>),
    alarms: [{ type: 'NOSPACE', memberId: testMemberId(1) }],
  },
});

it.each<[string, Partial<ConfigTrialFacts>, RegExp]>([
  ['repeated exits', { observed: crashing(2) }, /bad value/],
  ['a member that serves no write', { failingMs: 600_000 }, /not served a write/],
  ['an alarm after the quota was lowered', { observed: full, lowersQuota: true }, /NOSPACE/],
])('a new etcd configuration is rolled back if it is followed by %s', (_name, change, reason) => {
  expect(planRollback(facts(change))).toMatch(reason);
});

it.each<[string, Partial<ConfigTrialFacts>]>([
  ['a single kill', { observed: crashing(1) }],
  ['unreachable peers', { observed: crashing(3, 'peersUnreachable') }],
  ['damaged data', { observed: crashing(3, 'boltFault', 3) }],
  ['a slow start on a large database', { failingMs: 600_000, databaseBytes: 8e9 }],
  ['an alarm that the change did not cause', { observed: full }],
  ['a host that has lost its previous address', { observed: crashing(3), hasPreviousAddress: false }],
])('a new etcd configuration is not rolled back in the case of %s', (_name, change) => {
  expect(planRollback(facts(change))).toBeUndefined();
});

it('time without a quorum does not count toward the timeout for rolling back a new configuration', () => {
  expect(canServe(observed())).toBe(true);
  expect(canServe(observed({ cluster: { kind: 'unknown', why: '', responding: 1 } }))).toBe(false);
});

it.each([
  ['a patch release', '3.5.36', '3.5.0', ['3.5.36', '3.5.36'], true],
  ['a minor upgrade while another member is still old', '3.6.17', '3.5.0', ['3.6.17', '3.5.32'], true],
  ['the last member of a minor upgrade', '3.6.17', '3.5.0', ['3.6.17', '3.6.17'], false],
  ['a minor upgrade with a member of unknown version', '3.6.17', '3.5.0', ['3.6.17', undefined], false],
  ['a single member before the cluster version rose', '3.6.17', '3.5.0', [], true],
  ['a single member after it rose', '3.6.17', '3.6.0', [], false],
])(
  'a failing etcd upgrade is rolled back only while the cluster version allows the previous binary: %s',
  (_name, installed, cluster, others, reverts) => {
    const versions = { previous: '3.5.32', installed, cluster, others };
    expect(planRollback(facts({ observed: crashing(3), versions })) !== undefined).toBe(reverts);
  },
);

const healthy = observed();
const noQuorum = { kind: 'unknown', why: '', responding: 1 } as const;
const unhealthy = (node: number) => peer(node, { etcd: 'unhealthy' });

it.each<[string, Partial<ObservedState>]>([
  ['etcd is stopped', stoppedState()],
  ['etcd is busy', { data: { ...healthy.data, busy: 'a defragmentation' } }],
  ['a repair is in progress', { journal: journal() }],
  [
    'a certificate has expired',
    { localNode: { ...healthy.localNode, certificate: { usable: false, why: '' } } },
  ],
  ['DNS fails', { localNode: { ...healthy.localNode, dnsProblem: 'timeout' } }],
  ['two other members have no quorum', { cluster: noQuorum, peers: [unhealthy(0), unhealthy(1)] }],
  ['the only other agent is unreachable', { cluster: noQuorum, peers: [unreachablePeer(0)] }],
  [
    'the unit still runs its start checks',
    { service: { ...healthy.service, kind: 'activating', isInStartChecks: true } },
  ],
  ['the only other member is starting', { cluster: noQuorum, peers: [peer(0, { etcd: 'starting' })] }],
])('failed writes do not count against the configuration if %s', (_, change) => {
  expect(canServe(observed(change))).toBe(false);
});

it('failed writes count against the configuration if the quorum depends on this member', () => {
  const localNode = { ...healthy.localNode, removed: ['etcd1'] };
  for (const peers of [[], [unhealthy(0), unreachablePeer(1)]])
    expect(canServe(observed({ cluster: noQuorum, localNode, peers }))).toBe(true);
});

it('during a restore, only repeated crashes on the restored data cause a rollback', () => {
  const localNode = { ...healthy.localNode, underOperation: { operation: 'id', command: 'restore' } };
  const plan = (change: Partial<ObservedState>) =>
    planRollback(facts({ observed: { ...crashing(2), localNode, ...change } }));
  expect(plan({})).toMatch('exits on startup');
  expect(plan({ ...stoppedState(), crashes: crashing(1).crashes })).toBeUndefined();
  expect(
    plan({ localNode: { ...localNode, clusterId: 'new' as typeof localNode.clusterId } }),
  ).toBeUndefined();
});

it('a patch release that rejects the data is rolled back', () => {
  const versions = { previous: '3.5.16', installed: '3.5.30', cluster: undefined, others: [undefined] };
  expect(planRollback(facts({ observed: crashing(2, 'flags', 2), versions }))).toMatch('exits on startup');
});

it('a running etcd is not rolled back for earlier crashes, a lower quota or a 20 s stall', () => {
  const running = observed({ crashes: crashing(2).crashes, policy: { ...healthy.policy, hangUptimeMs: 1 } });
  expect(planRollback(facts({ observed: running, lowersQuota: true, failingMs: 20_000 }))).toBeUndefined();
});
