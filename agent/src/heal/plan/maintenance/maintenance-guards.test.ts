/** Each group starts from a state in which the agent acts, and changes one fact. */
import { describe, expect, it } from 'vitest';
import { planHeal } from '../plan-heal.js';
import {
  defragged,
  full,
  mib,
  noSpace,
  type Situation,
  small,
  state,
  withPeer,
} from '../testdata/maintenance-states.js';
import {
  cluster,
  journal,
  member,
  observed,
  peer,
  testMemberId,
  unreachablePeer,
} from '../testdata/observed-states.js';
import { dataDirFacts, localNode, plannedStep } from '../testdata/plan-assertions.js';
import { isFirstHealthyVoter } from './cluster-rules.js';
import { isQueuedForDefrag, maintenanceScope } from './maintenance-scope.js';

const stepOf = (situation: Situation) => plannedStep(state(situation));
const three = [0, 1, 2];
const diverged = { skipsPermissions: false, isUnverified: false, revisions: 'etcd1 is ahead' };
const etcd = (change: object) => ({ own: { ...observed().own, ...change } });

it.each<[string, Situation]>([
  ['a repair is in progress', { journal: journal() }],
  ['an operator has requested a replacement', { order: {} as never }],
  ['the member was removed', { localNode: localNode({ removedBy: 'operator' }) }],
  ['the member is unhealthy', etcd({ healthy: false })],
  ['the member is a learner', etcd({ isLearner: true })],
  ['the WAL is missing', { data: dataDirFacts({ wal: { kind: 'none' } }) }],
  ['the hashes differ', { hashes: { kind: 'differ' } as never }],
  ['the data is disputed', { hashes: { kind: 'disputed' } as never }],
  ['the revisions have diverged', { divergence: diverged }],
])('no maintenance runs if %s', (_, change) => {
  expect(maintenanceScope(state({}))).toBeDefined();
  expect(maintenanceScope(state(change))).toBeUndefined();
});

describe('defragmentation', () => {
  it.each<[string, Situation]>([
    ['a compaction is running', { facts: { running: 'compact' } }],
    ['the agent is taking a snapshot', { facts: { isTakingSnapshot: true } }],
    ['a peer belongs to another cluster', withPeer({ bootstrapId: null })],
    ['the cluster has no leader', { cluster: cluster(three, three, { leader: 'none' }) }],
    ['the agent has just started', { watchedMs: 0 }],
    [
      'nothing has changed since the last one',
      { sizes: full, alarms: [noSpace], facts: { lastDefrag: { ...defragged, afterBytes: full.fileBytes } } },
    ],
  ])('does not start if %s', (_, change) => {
    expect(stepOf({})).toEqual({ kind: 'defragment' });
    expect(stepOf(change)?.kind).not.toBe('defragment');
  });

  it('transfers leadership only to a healthy voter', () => {
    const leading = {
      sizes: full,
      others: small,
      cluster: cluster(three, [2, 1], { alarms: [noSpace] }),
    };
    expect(stepOf(leading)).toEqual({ kind: 'handOver', to: testMemberId(1) });
  });

  it('keeps a member queued while it waits for its turn, but not during a backoff', () => {
    const isQueued = (situation: Situation) => isQueuedForDefrag(planHeal(state(situation)));
    expect(isQueued({})).toBe(true);
    expect(isQueued(withPeer({ maintenance: 'defragmenting' }))).toBe(true);
    expect(isQueued({ facts: { lastDefrag: { ...defragged, failed: true, setbacks: 1 } } })).toBe(false);
  });
});

describe('compaction', () => {
  const nearQuota: Situation = { sizes: full, settings: { emergencyRetention: 'auto' } };
  const past = {
    agoMs: 1_000,
    revision: '3000',
    failed: false,
    wasAlarmed: false,
    lowestBytes: full.usedBytes,
  };

  it.each<[string, Situation]>([
    ['a new alarm', { alarms: [noSpace], facts: { lastCompaction: past } }],
    ['an effective defragmentation', { alarms: [noSpace], facts: { lastDefrag: defragged } }],
    ['a failure a minute ago', { facts: { lastCompaction: { ...past, failed: true, agoMs: 60_000 } } }],
    ['further growth', { facts: { lastCompaction: { ...past, lowestBytes: 0 } } }],
  ])('keeps 1,000 revisions after %s', (_, change) => {
    expect(stepOf({ ...nearQuota, ...change })).toEqual({ kind: 'compact', revision: '4000' });
  });

  it.each<[string, Situation]>([
    ['the file is large but mostly free', { sizes: { ...full, usedBytes: mib } }],
    ['another compaction is running', { facts: { running: 'compact' } }],
    ['a defragmentation is running', { facts: { running: 'defragment' } }],
    ['an attempt has just failed', { facts: { lastCompaction: { ...past, failed: true, lowestBytes: 0 } } }],
    ['it ran two minutes ago', { facts: { lastCompaction: { ...past, agoMs: 120_000 } } }],
  ])('deletes no history if %s', (_, change) => {
    expect(stepOf({ ...nearQuota, ...change })?.kind).not.toBe('compact');
  });
});

describe('an alarm', () => {
  const first: Situation = { nodes: [2, 3, 4], sizes: small };
  const corrupt = { ...noSpace, type: 'CORRUPT' } as const;
  const repaired = { ...first, alarms: [corrupt, noSpace], hashes: { kind: 'equal', voters: 3 } as never };

  it.each<[string, Situation]>([
    ['another agent is responsible', { nodes: three }],
    ['this member is being defragmented', { facts: { running: 'defragment' } }],
    ['a peer is being defragmented', { peers: [peer(3), peer(4, { maintenance: 'defragmenting' })] }],
    [
      'a nearly full peer is queued',
      { others: { fileBytes: 800 * mib }, peers: [peer(3), peer(4, { maintenance: 'queued' })] },
    ],
    ["an operator's command is running", { facts: { blockedBy: 'an upgrade' } }],
  ])('of type NOSPACE stays active if %s', (_, change) => {
    expect(stepOf({ ...first, alarms: [noSpace] })).toEqual({ kind: 'disarm', alarms: [noSpace] });
    expect(stepOf({ ...first, alarms: [noSpace], ...change })).toBeUndefined();
  });

  it.each<[string, Situation]>([
    ['another agent is responsible', { nodes: three }],
    ['the members have not been compared', { hashes: { kind: 'notAsked' } }],
    ['the revisions have diverged', { divergence: diverged }],
  ])('of type CORRUPT stays active if %s', (_, change) => {
    expect(stepOf(repaired)).toEqual({ kind: 'disarm', alarms: [corrupt] });
    expect(stepOf({ ...repaired, ...change })).toBeUndefined();
  });
});

it.each<[string, Situation]>([
  ['paused', { peers: [peer(1, { paused: true })] }],
  ['unreachable', { peers: [unreachablePeer(1)] }],
  ['unhealthy', { cluster: cluster([1, 2], [2]) }],
  [
    'a learner',
    { cluster: cluster([1, 2], [1, 2], { members: [member(1, { role: 'learner' }), member(2)] }) },
  ],
])('the next agent acts for the cluster if the first node is %s', (_, change) => {
  expect(isFirstHealthyVoter(state({ nodes: [1, 2] }))).toBe(false);
  expect(isFirstHealthyVoter(state({ nodes: [1, 2], ...change }))).toBe(true);
});

it('an abandoned member is not removed unless the others have a quorum', () => {
  const nodes = [2, 3, 4, 5];
  const abandoned = { nodes, sizes: small, durations: { [`orphan:${testMemberId(5)}`]: 3_600_000 } };
  expect(stepOf({ ...abandoned, cluster: cluster(nodes, [2, 3, 4]) })?.kind).toBe('removeOrphan');
  expect(stepOf({ ...abandoned, cluster: cluster(nodes, [2]) })).toBeUndefined();
});

it.each<[string, Situation]>([
  ['it is being defragmented', { facts: { running: 'defragment' } }],
  [
    'its certificate has expired',
    { localNode: localNode({ certificate: { usable: false, why: 'expired' } }) },
  ],
])('an unresponsive etcd is not restarted if %s', (_, change) => {
  const hung = { sizes: small, durations: { silent: 3_600_000 }, cluster: cluster(three, [0, 1]) };
  expect(stepOf(hung)).toEqual({ kind: 'restartEtcd' });
  expect(stepOf({ ...hung, ...change })).toBeUndefined();
});
