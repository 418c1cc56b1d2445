/**
 * Safety properties for every observed state, including contradictory ones: healing must never cause an irreversible
 * loss.
 */
import type { MemberId } from '@etcd-agent/etcd';
import { raisedConditions, waitCauses, waitRules } from '@etcd-agent/protocol';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { ObservedState } from './observed-state.js';
import { planHeal } from './plan-heal.js';
import { crashCauses } from './repair/crash-causes.js';
import type { HealStep } from './step.js';
import {
  cluster,
  clusterId,
  journal,
  type KnownCluster,
  member,
  observed,
  peer,
  stoppedState,
  testMemberId,
  unreachablePeer,
} from './testdata/observed-states.js';

const otherCluster = 'dddddddddddddddd' as typeof clusterId;
const subset = (nodes: readonly number[]) => fc.subarray([...nodes]);
const flag = fc.boolean();
const rarely = fc.oneof(
  { weight: 6, arbitrary: fc.constant(false) },
  { weight: 1, arbitrary: fc.constant(true) },
);
/** Usually zero, so that most cases have only one fault. */
const ms = fc.oneof(
  { weight: 5, arbitrary: fc.constant(0) },
  { weight: 2, arbitrary: fc.constantFrom(1, 500, 6_000, 61_000, 1_000_000) },
);

const clusters = fc
  .record({
    nodes: subset([1, 2, 3, 4]).map((some) => [0, ...some]),
    own: fc.constantFrom(2, 8, 9, undefined),
    role: fc.constantFrom('voter', 'learner'),
    started: flag,
    spread: rarely,
  })
  .chain(({ nodes, own, role, started, spread }) =>
    fc
      .record({ healthy: subset(nodes), alarm: rarely, stale: rarely })
      .map(({ healthy, alarm, stale }): KnownCluster => {
        const others = nodes.filter((node) => node !== 2);
        const localMember = member(own ?? 2, {
          node: 'etcd2',
          peerURLs: ['https://10.0.0.2:2380'],
          role: role as 'voter',
          started,
          name: started ? 'etcd2' : '',
        });
        const members = [...others.map((node) => member(node)), ...(own === undefined ? [] : [localMember])];
        const extra = spread ? [member(7, { started: false, name: '', role: 'learner' })] : [];
        const ids = [...members, ...extra].map((each) => each.id);
        return cluster(others, healthy, {
          members: [...members, ...extra],
          inSomeList: ids,
          lists: healthy.length,
          alarms: alarm ? [{ memberId: testMemberId(0), type: 'CORRUPT' }] : [],
          local: healthy.map((node) => ({ node: `etcd${node}`, ids: stale ? [testMemberId(2)] : ids })),
        });
      }),
  );

const journals = fc.option(
  fc
    .record({
      rule: fc.constantFrom('rejoinDataGone', 'replaceMember', 'rejoinHashDiffers'),
      added: flag,
      joining: flag,
      attempts: fc.nat(5),
    })
    .map(({ added, ...rest }) => journal({ ...rest, ...(added ? { newId: testMemberId(9) } : {}) })),
  { nil: undefined },
);

const observedStates: fc.Arbitrary<ObservedState> = fc
  .record({
    known: fc.option(clusters, { nil: undefined }),
    kind: fc.constantFrom<ObservedState['service']['kind']>(
      'active',
      'activating',
      'restarting',
      'inactive',
      'failed',
      'conditionFailed',
      'masked',
      'deactivating',
    ),
    wal: fc.constantFrom<ObservedState['data']['wal']>(
      { kind: 'none' },
      { kind: 'unreadable', why: 'x' },
      ...[2, 9, 1].map((node) => ({ kind: 'present', clusterId, memberId: testMemberId(node) }) as const),
      { kind: 'present', clusterId: otherCluster, memberId: testMemberId(2) },
    ),
    content: flag,
    started: flag,
    fileSystem: fc.constantFrom<ObservedState['data']['fileSystem']>('same', 'other', 'neverSeen'),
    journal: journals,
    paused: rarely,
    behind: fc.constantFrom(undefined, false, true),
    responds: flag,
    leads: flag,
    learners: flag,
    quorumAdds: flag,
    waitedMs: ms,
    durations: fc.record({
      dataGone: ms,
      removed: ms,
      alone: ms,
      silent: ms,
      hashDiffers: ms,
      leading: ms,
      ownLearner: ms,
      [`inactive:${testMemberId(2)}`]: ms,
      [`orphan:${testMemberId(7)}`]: ms,
    }),
    crashes: fc.constantFrom(0, 2, 3),
    differs: rarely,
    order: rarely,
    replaces: rarely,
    others: fc.constantFrom([0, 1], [0, 1, 3, 4]),
    unresponsive: fc.oneof(
      { weight: 5, arbitrary: fc.constant<number[]>([]) },
      { weight: 3, arbitrary: subset([0, 1, 3, 4]) },
    ),
    removed: fc.oneof(
      { weight: 6, arbitrary: fc.constant<number[]>([]) },
      { weight: 1, arbitrary: subset([0, 3]) },
    ),
    stalledMs: ms,
  })
  .map((state) => {
    const base = observed();
    return observed({
      cluster: state.known ?? { kind: 'unknown', why: 'no leader', responding: 1 },
      service: { ...base.service, kind: state.kind },
      data: {
        ...base.data,
        wal: state.wal,
        content: state.content,
        started: state.started,
        startedHere: state.started,
        fileSystem: state.fileSystem,
      },
      journal: state.journal,
      pause: state.paused ? { until: '2026-11-25T13:00:00Z', reason: 'r', by: 'b' } : undefined,
      disk:
        state.behind === undefined
          ? { kind: 'notChecked' }
          : {
              kind: 'checked',
              position: { term: '1', index: '1' },
              why: '',
              remembered: undefined,
              behind: state.behind,
            },
      peerWait: { forMs: state.waitedMs, quorums: [] },
      own: state.responds
        ? ({
            ...base.own,
            leader: state.leads ? testMemberId(2) : testMemberId(0),
            memberId: testMemberId(2),
          } as ObservedState['own'])
        : { kind: 'silent', why: 'x' },
      localNode: {
        ...base.localNode,
        learners: state.learners,
        removed: state.removed.map((node) => `etcd${node}`),
        addNeeds: state.quorumAdds ? 'quorum' : 'everyVoter',
        replaces: state.replaces ? testMemberId(2) : undefined,
        memberId: state.journal?.newId === undefined ? testMemberId(2) : testMemberId(9),
      },
      durations: Object.fromEntries(Object.entries(state.durations).filter(([, value]) => value > 0)),
      exits: { corruptInARow: state.crashes, code: state.crashes > 0 ? 'walCrc' : '', text: '' },
      hashes: state.differs
        ? { kind: 'differ', others: [testMemberId(2)], agreeing: 2 }
        : { kind: 'notAsked' },
      order: state.order ? { by: 'ann' } : undefined,
      peers: state.others.map((node) =>
        state.unresponsive.includes(node) ? unreachablePeer(node) : peer(node),
      ),
      stalledMs: state.stalledMs,
    });
  });

/** Additional blockers from the host, an operator or the cluster that `observedStates` does not generate. */
const blockers: readonly ((state: ObservedState) => Partial<ObservedState>)[] = [
  ...Object.keys(crashCauses).map((code) => ({ service }: ObservedState) => ({
    service: { ...service, kind: 'restarting' as const },
    exits: { corruptInARow: 0, code, text: code },
    crashes: { inARow: 3, notStarted: undefined, retryInMs: 1 },
  })),
  ({ service }) => ({
    service: { ...service, kind: 'restarting' },
    exits: { corruptInARow: 0, code: '', text: '' },
    crashes: { inARow: 3, notStarted: 'ENOENT', retryInMs: 1 },
  }),
  ({ service }) => ({ service: { ...service, kind: 'missing' } }),
  () => ({ database: { kind: 'damaged', reason: 'page 5 is empty', override: 'touch ignore-damage' } }),
  ({ localNode }) => ({
    localNode: { ...localNode, versionBlocker: 'etcd 3.7.4 is installed, and 3.5.16 ran here last' },
  }),
  ({ service }) => ({ service: { ...service, kind: 'masked' } }),
  ({ service }) => ({ service: { ...service, kind: 'inactive', stoppedCleanly: true, forMs: 1 } }),
  ({ data }) => ({ data: { ...data, kind: 'unknown', why: 'no access', started: true } }),
  ({ data }) => ({ data: { ...data, startedForOther: true } }),
  ({ localNode, data }) => ({
    localNode: { ...localNode, previousIds: [otherCluster] },
    data: { ...data, wal: { kind: 'present', clusterId: otherCluster, memberId: testMemberId(2) } },
  }),
  ({ localNode }) => ({
    localNode: { ...localNode, underOperation: { operation: 'x', command: 'coordinator restore --resume' } },
  }),
  ({ localNode }) => ({ localNode: { ...localNode, removedBy: 'an operator' } }),
  ({ localNode }) => ({ localNode: { ...localNode, certificate: { usable: false, why: 'expired' } } }),
  ({ localNode }) => ({ localNode: { ...localNode, addressHere: false } }),
  ({ localNode }) => ({ localNode: { ...localNode, dnsProblem: 'cannot resolve etcd2' } }),
  ({ localNode }) => ({ localNode: { ...localNode, freeBytes: 0 } }),
  ({ localNode }) => ({ localNode: { ...localNode, stateBytes: 0 }, order: { by: 'ann' } }),
  ({ data }) => ({ data: { ...data, moveBlocker: 'immutable' }, order: { by: 'ann' } }),
  ({ data }) => ({ data: { ...data, isDisplaced: true, isHidden: true } }),
  ({ policy }) => ({ policy: { ...policy, mode: 'watch' } }),
  () => ({ cluster: { kind: 'unknown', why: 'no leader', responding: 1 } }),
  () => ({ hashes: { kind: 'disputed', groups: [[testMemberId(0)], [testMemberId(2)]], copies: [] } }),
  () => ({ hashes: { kind: 'differ', others: [testMemberId(0)], agreeing: 2 } }),
  () => ({ ...stoppedState(), log: { kind: 'lost', why: 'the logs conflict', override: '', forMs: 0 } }),
  () => ({ ...stoppedState(), log: { kind: 'silent', forMs: 0 }, durations: { removed: 60_000 } }),
  () => ({ divergence: { skipsPermissions: true, isUnverified: true, revisions: 'etcd0 is ahead' } }),
  () => ({ fencedBy: 9 }),
  () => ({ isReenrolled: true, peers: [unreachablePeer(0), unreachablePeer(1)] }),
  () => ({ watchedMs: 0 }),
  () => ({ access: { kind: 'refused', user: 'etcd', why: 'it may not read' } }),
  () => ({ files: { kind: 'lost', why: 'no keys' }, order: { by: 'ann' } }),
  () => ({
    peers: [unreachablePeer(0), unreachablePeer(1)],
    disk: {
      kind: 'checked',
      position: { term: '1', index: '1' },
      why: '',
      remembered: undefined,
      behind: false,
      forMs: 1,
    },
  }),
  ({ durations }) => ({
    rows: { kind: 'wrong', learners: [testMemberId(0)], previousIds: [], writes: false },
    durations: { ...durations, rowsWrong: 60_000 },
  }),
  () => ({
    cluster: cluster([0, 1, 2], [0, 1, 2], { alarms: [{ memberId: testMemberId(0), type: 'NOSPACE' }] }),
  }),
  () => ({
    cluster: cluster([0, 1, 2], [0, 1, 2], { alarms: [{ memberId: testMemberId(0), type: 'CORRUPT' }] }),
    hashes: { kind: 'unclear', why: 'not every voter answers' },
  }),
  ({ durations }) => ({
    cluster: cluster([0, 1, 2, 7], [0, 1, 2]),
    durations: { ...durations, [`orphan:${testMemberId(7)}`]: 1 },
  }),
  ...[1, 3].map((repairs) => ({ wallMs }: ObservedState) => {
    const past = { rule: 'rejoinDataGone', startedMs: wallMs - 2_000, endedMs: wallMs - 1_000 };
    return { history: Array.from({ length: repairs }, () => past) };
  }),
];

const blockedStates: fc.Arbitrary<ObservedState> = fc
  .tuple(
    fc.oneof(observedStates, fc.constantFrom(observed(), observed(stoppedState()))),
    fc.subarray([...blockers], { minLength: 1, maxLength: 2 }),
  )
  .map(([baseState, some]) => {
    let state = baseState;
    for (const change of some) state = { ...state, ...change(state) };
    return state;
  });

/** Sampled states with their planned steps. The seed is fixed so that rare step kinds are always covered. */
let planned: readonly { readonly state: ObservedState; readonly step: HealStep }[] | undefined;
async function allPlanned() {
  planned ??= (await fc.sample(observedStates, { numRuns: 60_000, seed: 20261125 })).flatMap((state) => {
    const { decision } = planHeal(state);
    return decision === undefined ? [] : [{ state, step: decision.step }];
  });
  return planned;
}

/** Asserts a property for every sampled step of the given kind. */
async function expectForEveryStep(
  kind: HealStep['kind'],
  blocks: (state: ObservedState, step: HealStep & { id?: MemberId }) => boolean,
): Promise<void> {
  const found = (await allPlanned()).filter(({ step }) => step.kind === kind);
  for (const { state, step } of found) {
    if (blocks(state, step as never)) continue;
    const { journal: repair, data, disk, service, localNode, cluster: list, peers, durations } = state;
    const observed = {
      step,
      repair,
      data,
      disk,
      service,
      me: localNode.memberId,
      list,
      peers,
      held: durations,
    };
    expect.fail(JSON.stringify(observed));
  }
  expect(found.length, `observed states that lead to ${kind}`).toBeGreaterThan(0);
}

const known = (state: ObservedState) => state.cluster as KnownCluster;

describe('the healing plan for any generated cluster state', () => {
  it('is deterministic', async () => {
    await fc.assert(
      fc.property(observedStates, (state) => {
        expect(planHeal(state)).toEqual(planHeal(structuredClone(state)));
      }),
    );
  });

  it('gives only declared reasons for waiting, and every declared reason occurs in some state', async () => {
    const state = (await fc.sample(blockedStates, { numRuns: 15_000, seed: 20261218 })).flatMap((each) =>
      planHeal(each).waiting.flatMap(({ rule, cause }) => [rule, ...(cause ? [cause] : [])]),
    );
    // `stopFormer` never waits. The others are reported outside the planner, under the lock or by a rollback.
    const notPlanned = ['stopFormer', 'oldEntryGone', 'turn', 'rolledBack', 'dependentUnits'];
    notPlanned.push('diskStalled', 'hostCloned', 'snapshotDirUnavailable', 'snapshotsLeftBehind');
    notPlanned.push('historyNotCompacted', 'databaseLocked', 'zeroedValue');
    notPlanned.push('backupDamaged', 'backupReplaced', 'stateFileDamaged');
    // These states have unlimited inodes. disk-rules.test.ts covers that cause.
    notPlanned.push('noInodes');
    // These states have no maintenance policy. maintenance-rules.test.ts has a case for each of its names.
    const maintenance =
      `compactHistory defragment disarmNoSpace quotaFull window noWindow defragBug copySpace backoff
      agents members otherWork oldPatroni noRetention`.split(/\s+/);
    // These states have no slow member. The tests in latency/ and cluster-rules.test.ts cover those names.
    const slow = [
      'slowMember',
      'slowDisk',
      'slowCpu',
      'slowNetwork',
      'slowLoad',
      'moveSlowLeader',
      'readsTimeOut',
      'slowQuorum',
      'linkDown',
    ];
    const names = [...waitRules, ...waitCauses].filter(
      (name) => ![...notPlanned, ...Object.keys(raisedConditions), ...maintenance, ...slow].includes(name),
    );
    expect([...new Set(state)].sort()).toEqual([...new Set<string>(names)].sort());
  });

  it('has only local, non-destructive steps if the cluster is unreadable', async () => {
    const local = ['checkDisk', 'startEtcd', 'restoreFiles', 'abandonRepair', undefined];
    await fc.assert(
      fc.property(
        observedStates,
        (state) => state.cluster.kind === 'known' || local.includes(planHeal(state).decision?.step.kind),
      ),
      { numRuns: 3_000 },
    );
  });

  it('begins no repair while healing is paused, and then starts etcd only if its unit was started on the host', async () => {
    await fc.assert(
      fc.property(observedStates, (state) => {
        if (state.pause === undefined || state.journal !== undefined) return true;
        const kind = planHeal(state).decision?.step.kind;
        const { service, disk } = state;
        if (kind === undefined || kind === 'checkDisk') return true;
        const startRequested =
          service.kind === 'conditionFailed' || (service.kind === 'inactive' && !service.stoppedCleanly);
        // These two steps are prerequisites for a start.
        if (kind === 'adoptMember' || kind === 'restoreFiles') return startRequested;
        return kind === 'startEtcd' && startRequested && disk.kind === 'checked' && !disk.behind;
      }),
      { numRuns: 3_000 },
    );
  });

  it.each(['removeMember', 'takeBack'] as const)(
    'removes a member (step %s) only if quorum is preserved and the local etcd is stopped',
    async (kind) => {
      await expectForEveryStep(
        kind,
        (state, { id: gone }) =>
          hasHealthyMajority(state, { down: gone! }) &&
          !['active', 'activating', 'restarting'].includes(state.service.kind),
      );
    },
  );

  it("removes only this node's member during a repair", async () => {
    await expectForEveryStep('removeMember', (state, { id: gone }) => {
      const entry = known(state).members.find((each) => each.id === gone);
      return entry?.node === 'etcd2';
    });
  });

  it('adds a member only if the old entry is gone, no other member is joining and quorum exists', async () => {
    await expectForEveryStep('addMember', (state, step) => {
      const { members } = known(state);
      const isVoter = step.kind === 'addMember' && step.role === 'voter';
      return (
        members.every((each) => each.id !== state.journal!.oldId && each.started && each.role === 'voter') &&
        hasHealthyMajority(state, { added: isVoter ? [false] : [] })
      );
    });
  });

  it('quarantines data only if its member entry is gone and etcd is stopped', async () => {
    await expectForEveryStep('quarantineData', (state) => {
      const gone = !known(state).members.some(({ id: each }) => each === state.journal!.oldId);
      const unexpected = state.journal!.newId !== undefined;
      return (
        (gone || unexpected) &&
        state.data.fileSystem !== 'other' &&
        !['active', 'activating', 'restarting'].includes(state.service.kind)
      );
    });
  });

  it('starts a joining etcd only without a WAL, and for an unstarted member entry that every peer lists', async () => {
    await expectForEveryStep('startJoin', (state, { id: entry }) => {
      const { local, members } = known(state);
      return (
        state.data.wal.kind === 'none' &&
        !state.journal!.joining &&
        members.some((each) => each.id === entry && !each.started) &&
        local.length > 0 &&
        local.every(({ ids }) => ids.includes(entry!) && !ids.includes(testMemberId(2)))
      );
    });
  });

  it('starts etcd only on data that belongs to this cluster and member and has not been rolled back', async () => {
    await expectForEveryStep('startEtcd', (state) => {
      const { wal } = state.data;
      const localMember =
        wal.kind === 'present' && wal.clusterId === clusterId && wal.memberId === state.localNode.memberId;
      // etcd may try a WAL with an unreadable header if the agent's records show that it belongs to this member.
      const damaged = wal.kind === 'unreadable' && state.data.startedHere;
      return (
        (localMember || damaged) &&
        state.disk.kind === 'checked' &&
        !state.disk.behind &&
        hasWaitedForPeers(state)
      );
    });
  });

  it('promotes a learner only if the enlarged cluster has quorum', async () => {
    await expectForEveryStep(
      'promote',
      (state) => hasHealthyMajority(state, {}) && hasHealthyMajority(state, { added: [true] }),
    );
  });

  it('restarts a running etcd only if the other voters have quorum', async () => {
    await expectForEveryStep('restartEtcd', (state) => hasHealthyMajority(state, { down: testMemberId(2) }));
  });
});

/** Counts votes without the guards. `down` is a member that stops, and `added` is the health of each new voter. */
function hasHealthyMajority(
  state: ObservedState,
  { down, added = [] }: { down?: MemberId; added?: boolean[] },
): boolean {
  const { members, healthy } = known(state);
  const voters = members.filter(({ role }) => role === 'voter');
  const votes = [...voters.map((voter) => voter.id !== down && healthy.includes(voter.id)), ...added];
  return 2 * votes.filter(Boolean).length > votes.length;
}

/** Whether every possible quorum with this node includes a peer that responded, or the wait has timed out. */
function hasWaitedForPeers({
  peers,
  cluster: { kind },
  durations,
  localNode,
  peerWait,
}: ObservedState): boolean {
  const others = peers.filter(({ node }) => !localNode.removed.includes(node));
  const up = others.filter((each) => each.kind === 'up').length;
  if (others.length === 0) return true;
  if (kind === 'known') return up > 0 || Math.max(durations.alone ?? 0, peerWait?.forMs ?? 0) >= 5_000;
  const quorum = Math.floor((others.length + 1) / 2) + 1;
  if (up > others.length - (quorum - 1)) return true;
  return (peerWait?.forMs ?? 0) >= 60_000;
}
