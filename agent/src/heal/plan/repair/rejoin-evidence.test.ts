/** Tests the situations that trigger a rejoin. Default values come from testdata/observed-states.ts. */
import { describe, expect, it } from 'vitest';
import { activeConditions } from '../conditions.js';
import type { ObservedState } from '../observed-state.js';
import { planHeal } from '../plan-heal.js';
import {
  cluster,
  member,
  observed,
  peer,
  stoppedState,
  testMemberId,
  unreachablePeer,
  wipedState,
} from '../testdata/observed-states.js';
import { dataDirFacts, expectWaiting, localNode, plannedStep } from '../testdata/plan-assertions.js';
import { rejoinRules } from './rejoin-evidence.js';

describe('missing etcd data on the local node', () => {
  it("triggers a repair of the node's member", () => {
    expect(planHeal(wipedState())).toMatchObject({
      decision: { rule: 'rejoinDataGone', step: { kind: 'beginRepair', oldId: testMemberId(2) } },
      intent: 'rejoin',
    });
  });

  it('triggers a repair even while etcd is still running', () => {
    const { data: gone, durations } = wipedState();
    expect(plannedStep(observed({ data: gone, durations }))).toEqual({
      kind: 'beginRepair',
      oldId: testMemberId(2),
    });
  });

  it('triggers a repair if an unstarted entry was added manually for this node', () => {
    const added = member(9, { name: '', started: false, node: 'etcd2', peerURLs: ['https://10.0.0.2:2380'] });
    const list = cluster([0, 1], [0, 1], { members: [member(0), member(1), added] });
    expect(plannedStep(wipedState({ cluster: list }))).toEqual({
      kind: 'beginRepair',
      oldId: testMemberId(2),
    });
  });

  it('triggers a repair of the current member if etcd runs with a manually replaced member ID', () => {
    const other = member(9, { name: 'etcd2', node: 'etcd2', peerURLs: ['https://10.0.0.2:2380'] });
    const list = cluster([0, 1], [0, 1, 9], { members: [member(0), member(1), other] });
    const own = { ...observed().own, memberId: testMemberId(9) } as ObservedState['own'];
    const { data: gone, durations } = wipedState();
    expect(plannedStep(observed({ data: gone, durations, cluster: list, own }))).toEqual({
      kind: 'beginRepair',
      oldId: testMemberId(9),
    });
  });

  it('does not trigger a repair immediately after it is detected', () => {
    expectWaiting(wipedState({ durations: { dataGone: 300 } }), /missing for 0.3 s/);
  });

  it('requires an operator if the file system has changed, because a volume may be unmounted', () => {
    expectWaiting(wipedState({ data: { ...wipedState().data, fileSystem: 'other' } }), /accept-disk/);
  });

  it('requires an operator if the file system was never recorded', () => {
    expectWaiting(
      wipedState({ data: { ...wipedState().data, fileSystem: 'neverSeen' } }),
      /no record of which file system/,
    );
  });

  it('makes the agent announce to its peers that it will rejoin, but the repair waits while the cluster is unreadable', () => {
    const state = wipedState({ cluster: { kind: 'unknown', why: 'no leader', responding: 2 } });
    expectWaiting(state, /no leader/);
    expect(planHeal(state).intent).toBe('rejoin');
  });

  it.each<[string, Partial<ObservedState>, RegExp]>([
    [
      'healing is paused',
      { pause: { until: '2026-11-25T13:00:00Z', reason: 'disk swap', by: 'ann' } },
      /paused until .* by ann: disk swap/,
    ],
    ['the healing mode is watch', { policy: { ...observed().policy, mode: 'watch' } }, /mode is watch/],
    ['the agent has just started', { watchedMs: 1_000 }, /watched: .* 1 s \(5 s/],
    [
      'the certificate has expired',
      { localNode: localNode({ certificate: { usable: false, why: 'expired' } }) },
      /certificate: expired/,
    ],
    [
      'disk space is insufficient',
      { localNode: localNode({ freeBytes: 1_000_000 }) },
      /room: 977 KiB of disk space free/,
    ],
    [
      'the node was removed from the topology',
      { localNode: localNode({ removedBy: 'generation 7 does not want it' }) },
      /generation 7/,
    ],
    [
      'another member is joining',
      {
        cluster: cluster([0, 1, 2], [0, 1], {
          members: [member(0), member(1), member(2), member(3, { role: 'learner' })],
        }),
      },
      /joining: etcd3 \(learner\)/,
    ],
    [
      'only one voter is healthy',
      { cluster: cluster([0, 1, 2], [0]) },
      /quorum: without this member, 1 of 3 .* needs 2/,
    ],
    ['the cluster has only two voters', { cluster: cluster([0, 2], [0]) }, /quorum: at least three/],
  ])('is not repaired, and the reason is reported, if %s', (_, change, reason) => {
    expectWaiting(wipedState(change), reason);
  });

  it('requires an operator after three repairs in quick succession', () => {
    const now = observed().wallMs;
    const history = [30, 20, 10].map((minutes) => ({
      rule: 'rejoinDataGone',
      startedMs: now - (minutes - 1) * 60_000 - 120_000,
      endedMs: now - (minutes - 1) * 60_000,
    }));
    expectWaiting(
      wipedState({ history, policy: { ...observed().policy, holdMs: 20 * 60_000 } }),
      /notFlapping: .*operator must investigate/,
    );
  });

  it('is not repaired on five nodes if an unreachable member would block adding the member again', () => {
    const five = cluster([0, 1, 2, 3, 4], [0, 1, 3]);
    const peers = [peer(0), peer(1), peer(3), unreachablePeer(4)];
    expectWaiting(wipedState({ cluster: five, peers }), /while etcd4 is not connected.*member remove etcd4/);
    expect(
      plannedStep(wipedState({ cluster: five, peers, localNode: localNode({ addNeeds: 'quorum' }) }))?.kind,
    ).toBe('beginRepair');
  });

  it('is not repaired while etcd is stopped manually', () => {
    const manualStop = {
      kind: 'inactive',
      enabled: 'yes',
      detail: '',
      stoppedCleanly: true,
      upMs: 0,
      forMs: 5_000,
      failedStarts: 0,
      ineffectiveRestarts: 0,
      hasResponded: false,
    } as const;
    expectWaiting(wipedState({ service: manualStop }), /stopped manually and its WAL is missing/);
    const plannedStop = { ...manualStop, plannedStopAgeMs: 30_000 };
    expect(plannedStep(wipedState({ service: plannedStop }))?.kind).toBe('beginRepair');
  });

  it('makes the agent announce that it will rejoin even right after agent startup, but not while healing is paused', () => {
    const pause = { until: '2026-11-25T13:00:00Z', reason: 'r', by: 'b' };
    expect(planHeal(wipedState({ pause })).intent).toBe('none');
    expect(planHeal(wipedState({ watchedMs: 1_000 })).intent).toBe('rejoin');
  });

  it('is repaired on five nodes even if another member also needs to rejoin', () => {
    const five = cluster([0, 1, 2, 3, 4], [0, 1, 3]);
    const peers = [peer(0), peer(1), peer(3), peer(4, { etcd: 'down', intent: 'rejoin' })];
    expect(plannedStep(wipedState({ cluster: five, peers }))?.kind).toBe('beginRepair');
  });
});

describe('an externally removed member', () => {
  const gone = (change: Partial<ObservedState> = {}) =>
    observed({
      ...stoppedState({ kind: 'restarting' }),
      cluster: cluster([0, 1], [0, 1]),
      durations: { removed: 61_000 },
      ...change,
    });

  it('rejoins after a minute', () => {
    expectWaiting(gone({ durations: { removed: 10_000 } }), /rejoin in 50 s/);
    expect(plannedStep(gone())).toEqual({ kind: 'beginRepair', oldId: testMemberId(2) });
  });

  it('is stopped and does not rejoin if an operator removed it intentionally', () => {
    const removed = { localNode: localNode({ removedBy: 'generation 9 does not want this node' }) };
    expect(plannedStep(gone(removed))).toEqual({ kind: 'stopEtcd' });
    expectWaiting(
      gone({ ...removed, service: stoppedState().service }),
      /removed intentionally: generation 9/,
    );
  });

  it.each([
    ['counts as removed if the spec excludes it and another member serves', 'generation 9', 'healthy', true],
    ['may still be needed while no other member serves', 'generation 9', 'unhealthy', false],
    ['is not removed unless the spec excludes it', undefined, 'healthy', false],
  ] as const)('that cannot read the member list %s', (_, removedBy, etcd, isRemoved) => {
    const state = observed({
      cluster: { kind: 'unknown', why: 'the connection was closed', responding: 0 },
      localNode: localNode({ removedBy }),
      peers: [peer(0, { etcd }), unreachablePeer(1)],
    });
    expect(activeConditions(state).includes('removed')).toBe(isRemoved);
  });
});

describe('a CORRUPT alarm', () => {
  const alarmed = (change: Partial<ObservedState> = {}) =>
    observed({
      cluster: cluster([0, 1, 2], [0, 1, 2], { alarms: [{ memberId: testMemberId(0), type: 'CORRUPT' }] }),
      ...change,
    });

  it('replaces the local member if only its keys differ from those of a quorum', () => {
    const state = alarmed({
      hashes: { kind: 'differ', others: [testMemberId(2)], agreeing: 2 },
      durations: { hashDiffers: 6_000 },
    });
    expect(plannedStep(state)).toEqual({ kind: 'beginRepair', oldId: testMemberId(2) });
  });

  it.each<[string, ObservedState['hashes']]>([
    ['another member differs', { kind: 'differ', others: [testMemberId(1)], agreeing: 2 }],
    ['there is no majority', { kind: 'unclear', why: 'no quorum of voters has the same keys' }],
  ])('is only reported if %s', (_, hashes) => {
    expectWaiting(alarmed({ hashes, durations: { hashDiffers: 6_000 } }), /corrupt/i);
  });

  it('is disarmed by a single agent once all hashes match', () => {
    const hashes = { kind: 'equal', voters: 3 } as const;
    expect(plannedStep(alarmed({ hashes }))).toBeUndefined();
    expect(plannedStep(alarmed({ hashes, localNode: localNode({ node: 'etcd0' }) }))?.kind).toBe('disarm');
  });
});

describe('a hash mismatch without an alarm', () => {
  const differing = (others: readonly number[], change: Partial<ObservedState> = {}) =>
    observed({
      hashes: { kind: 'differ', others: others.map(testMemberId), agreeing: 2 },
      durations: { hashDiffers: 6_000 },
      ...change,
    });

  it('is repaired only by the agent of the divergent member', () => {
    expect(plannedStep(differing([2]))).toEqual({ kind: 'beginRepair', oldId: testMemberId(2) });
    expectWaiting(differing([1]), /corruptAlarm: the data on .*1 differ/);
  });

  it('is only reported if a second member differs too', () => {
    expectWaiting(differing([2, 3]), /corruptAlarm: the data on .*2, .*3 differs/);
  });

  it('is only reported after an alarm during which etcd did not check permissions', () => {
    const divergence = { skipsPermissions: false, isUnverified: true, revisions: undefined };
    expectWaiting(differing([2], { divergence }), /membersDiverged: the data on .*2 differs/);
    const verified = { ...divergence, isUnverified: false };
    expect(plannedStep(differing([2], { divergence: verified }))).toMatchObject({ kind: 'beginRepair' });
  });

  it('is not repaired if the other voters lack quorum or the member could not be added again', () => {
    expectWaiting(
      differing([2], { cluster: cluster([0, 1, 2], [0, 2]) }),
      /quorum: without this member, 1 of 3/,
    );
    const five = cluster([0, 1, 2, 3, 4], [0, 1, 2, 3]);
    expectWaiting(
      differing([2], { cluster: five, peers: [peer(0), peer(1), peer(3), unreachablePeer(4)] }),
      /forecast: .*etcd4/,
    );
  });

  it('requires an operator if no quorum has matching hashes', () => {
    const groups = [0, 1, 2].map((at) => [testMemberId(at)]);
    expectWaiting(
      observed({ hashes: { kind: 'disputed', groups, copies: [] } }),
      /dataDisputed: the data differs between etcd0 and etcd1 and etcd2; .*an operator must choose/,
    );
  });
});

describe('a reinstalled host', () => {
  const fresh = (inactive: number) =>
    wipedState({
      data: { ...wipedState().data, started: false, startedHere: false, fileSystem: 'neverSeen' },
      localNode: localNode({ replaces: testMemberId(2) }),
      durations: { [`inactive:${testMemberId(2)}`]: inactive },
    });

  it('replaces its previous member once that member has been inactive for long enough', () => {
    expectWaiting(fresh(3_000), /two hosts with the same name/);
    expect(plannedStep(fresh(11_000))).toEqual({ kind: 'beginRepair', oldId: testMemberId(2) });
  });
});

describe('each rejoin rule, before the safety checks', () => {
  type Change = Partial<ObservedState>;
  const { clusterId } = observed().localNode;
  const previousId = 'f000000000000000' as ObservedState['localNode']['clusterId'];
  const walOf = (id: number, owner = clusterId, startedForOther = false): Change => ({
    data: dataDirFacts({
      wal: { kind: 'present', clusterId: owner, memberId: testMemberId(id) },
      startedForOther,
    }),
  });
  const outage: Change = { cluster: { kind: 'unknown', why: 'no leader', responding: 0 } };
  const twin: Change = {
    cluster: cluster([0, 1], [0, 1], { members: [member(0), member(1), member(2, { id: testMemberId(9) })] }),
  };
  const running: Change = { service: observed().service, own: observed().own };

  /** Returns the number of the member to replace, the kind of another step, or undefined. */
  function resultOf(rule: keyof typeof rejoinRules, change: Change): number | string | undefined {
    const finding = rejoinRules[rule](observed({ ...stoppedState(), ...change }));
    if (finding.kind === 'step') return finding.step.kind;
    return finding.kind === 'evidence' ? Number(finding.oldId) : undefined;
  }

  function expectReplacedUnless(
    rule: keyof typeof rejoinRules,
    evidence: Change,
    doubts: Record<string, Change>,
  ): void {
    expect(resultOf(rule, evidence)).toBe(2);
    for (const [doubt, change] of Object.entries(doubts))
      expect(resultOf(rule, { ...evidence, ...change }), doubt).toBeUndefined();
  }

  it('replaces data from before a restore only if the node can rejoin', () => {
    const restored = localNode({ previousIds: [previousId] });
    const removed = { localNode: { ...restored, removedBy: 'generation 9' } };
    expectReplacedUnless(
      'rejoinFormer',
      { ...walOf(7, previousId), localNode: restored },
      { running, removed, outage, twin },
    );
  });

  it('replaces a member that joined this cluster by mistake', () => {
    expectReplacedUnless('rejoinMisled', walOf(2, clusterId, true), { foreign: walOf(2, previousId, true) });
  });

  it("replaces a reinstalled host's member only if the host has never had data", () => {
    const data = { ...wipedState().data, startedHere: false };
    const reinstalled = {
      data,
      localNode: localNode({ replaces: testMemberId(2) }),
      durations: { [`inactive:${testMemberId(2)}`]: 60_000 },
    };
    expectReplacedUnless('rejoinReplaced', reinstalled, {
      outage,
      notRequested: { localNode: localNode({}) },
      started: { data: { ...data, startedHere: true } },
      hasWal: { data: { ...data, wal: observed().data.wal } },
      hasFiles: { data: { ...data, content: true } },
      unreadable: { data: { ...data, kind: 'unknown' } },
    });
  });

  it("replaces another member with this node's peer URL only once it is inactive", () => {
    expectReplacedUnless('rejoinDataGone', wipedState(), { twin, bothRunning: { ...twin, ...running } });
    const durations = { dataGone: 5_000, [`inactive:${testMemberId(9)}`]: observed().policy.replaceMs };
    expect(resultOf('rejoinDataGone', wipedState({ ...twin, durations }))).toBe(9);
  });

  it('keeps corrupt data if etcd runs again', () => {
    expectReplacedUnless(
      'rejoinCorrupt',
      { exits: { corruptInARow: 3, code: '', text: '' } },
      { running, twin },
    );
  });

  it("replaces a previous member's data only if every member list confirms its successor", () => {
    expectReplacedUnless('rejoinRolledBack', walOf(7), {
      outage,
      foreign: walOf(7, previousId),
      stillListed: { cluster: cluster([0, 1, 2, 7], [0, 1]) },
      noSuccessor: { cluster: cluster([0, 1], [0, 1]) },
    });
  });

  it('replaces a rolled-back member only if the others have a quorum, and keeps it from forming one', () => {
    const disk = {
      kind: 'checked',
      position: undefined,
      remembered: undefined,
      why: '',
      behind: true,
      forMs: 0,
    } as const;
    expectReplacedUnless(
      'rejoinRolledBack',
      { disk },
      { outage, needed: { cluster: cluster([0, 1, 2], [0, 2]) } },
    );
    const service = { ...observed().service, hasServed: false };
    expect(resultOf('rejoinRolledBack', { ...outage, disk, service, own: { kind: 'silent', why: '' } })).toBe(
      'stopEtcd',
    );
  });

  it.each<[string, Change]>([
    ['during a pause', { pause: { until: '2026-11-25T13:00:00Z', reason: 'new memory', by: 'ann' } }],
    ['in watch mode', { policy: { ...observed().policy, mode: 'watch' } }],
    ['during a change of coordinator', { isReenrolled: true, peers: [peer(0), unreachablePeer(1)] }],
  ])('%s, stops a rolled-back member only if it has not served yet', (_, change) => {
    const stepIf = (hasServed: boolean) =>
      plannedStep(
        observed({
          ...outage,
          ...change,
          disk: { kind: 'checked', position: undefined, remembered: undefined, why: '', behind: true },
          service: { ...observed().service, hasServed },
          own: { kind: 'silent', why: '' },
        }),
      );
    expect(stepIf(false)).toEqual({ kind: 'stopEtcd' });
    expect(stepIf(true)).toBeUndefined();
  });

  it('keeps outvoted data if the mismatch is new, or if the revisions have diverged', () => {
    const hashes = { kind: 'differ', others: [testMemberId(2)], agreeing: 2 } as const;
    expectReplacedUnless(
      'rejoinHashDiffers',
      { hashes, durations: { hashDiffers: 6_000 } },
      {
        recent: { durations: { hashDiffers: 1 } },
        diverged: { divergence: { skipsPermissions: false, isUnverified: false, revisions: '7 and 8' } },
      },
    );
  });
});
