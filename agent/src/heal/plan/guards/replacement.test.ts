/** The guards that every replacement passes, whichever rule calls for it. */

import { describe, expect, it } from 'vitest';
import type { LogComparison, ObservedState } from '../observed-state.js';
import { planHeal } from '../plan-heal.js';
import {
  cluster,
  clusterId,
  journal,
  member,
  observed,
  peer,
  stoppedState,
  testMemberId,
  unreachablePeer,
  wipedState,
} from '../testdata/observed-states.js';
import { dataDirFacts, localNode, plannedStep } from '../testdata/plan-assertions.js';
import { failedGuards, repairStartGuards } from './guards.js';
import { describeLoss } from './last-copy.js';

type Facts = Partial<ObservedState>;
const { policy, wallMs } = observed();
const order = { by: 'root' };
const watching = { policy: { ...policy, mode: 'watch' } } as const;
const paused = { pause: { until: '2026-11-26T00:00:00Z', by: 'root', reason: 'maintenance' } };
const lost = { kind: 'lost', why: 'index 9', override: '', forMs: 0 } as const;
const logOf = (kind: 'matches' | 'silent' | 'inconclusive' | 'noEntries', forMs = 0): LogComparison => ({
  kind,
  forMs,
});
const removed = { cluster: cluster([0, 1], [0, 1]), durations: { removed: 60_000 } };
const behind = {
  kind: 'checked',
  position: undefined,
  remembered: undefined,
  why: '',
  behind: true,
  forMs: 0,
} as const;

/** The next step, or else the last wait. */
function outcome(state: ObservedState): string | undefined {
  const { decision, waiting } = planHeal(state);
  return decision?.step.kind ?? waiting.at(-1)?.cause ?? waiting.at(-1)?.rule;
}

describe.each<[string, Facts]>([
  ['was removed', removed],
  ['has a damaged database', { database: { kind: 'damaged', reason: '', override: '' } }],
  ['keeps exiting with corruption errors', { exits: { corruptInARow: 3, code: '', text: '' } }],
  ['was rolled back', { disk: behind }],
  [
    "has its predecessor's data",
    { data: dataDirFacts({ wal: { kind: 'present', clusterId, memberId: testMemberId(8) } }) },
  ],
  ['joined the wrong cluster', { data: dataDirFacts({ startedForOther: true }) }],
])('a member that %s', (_, evidence) => {
  const state = (log: LogComparison, more: Facts = {}) =>
    observed({ ...stoppedState(), ...evidence, log, ...more });

  it.each<[LogComparison, string]>([
    [{ kind: 'notCompared' }, 'compareLog'],
    [logOf('matches', 11_000), 'compareLog'],
    [logOf('matches'), 'beginRepair'],
    [logOf('noEntries'), 'beginRepair'],
    [logOf('inconclusive'), 'beginRepair'],
    [logOf('silent'), 'lastCopy'],
    [lost, 'writesLost'],
  ])('with the log %j: %s', (log, expected) => {
    expect(outcome(state(log))).toBe(expected);
  });

  it("is replaced at an operator's request, which states the loss", () => {
    expect(outcome(state(lost, { order }))).toBe('beginRepair');
    expect(describeLoss(state(lost))).toMatch(/index 9.*kept until you delete it/);
    expect(describeLoss(state(logOf('matches')))).toBeUndefined();
  });
});

it('a member that responds but does not serve is compared', () => {
  const own = { ...observed().own, healthy: false };
  expect(outcome(observed({ order, own, log: { kind: 'notCompared' } }))).toBe('compareLog');
});

it.each<[string, object, boolean]>([
  ['no majority is independent', { hashes: { kind: 'disputed' } }, true],
  ['the revisions differ', { divergence: { revisions: [] } }, true],
  ['the majority may be wrong', { hashes: { kind: 'differ' }, divergence: { isUnverified: true } }, true],
  ['a sound majority has outvoted the member', { hashes: { kind: 'differ' } }, false],
  ['no difference is known', { divergence: { isUnverified: true } }, false],
])('if %s (%j), a replacement states that it discards other keys: %s', (_, facts, isStated) => {
  expect(describeLoss(observed(facts))?.includes('different keys') ?? false).toBe(isStated);
});

describe('no replacement starts, even on request,', () => {
  const failed = (facts: Facts) => {
    const replacement = { rule: 'replaceMember', oldId: testMemberId(2), alarmed: false } as const;
    return failedGuards(repairStartGuards(wipedState(facts), replacement)).map(({ guard }) => guard);
  };
  const walDisk = (freeBytes: number, unmounted?: string) => ({
    data: dataDirFacts({ walDisk: { freeBytes, unmounted } }),
  });
  const oneDown = { cluster: cluster([0, 1, 2, 3, 4], [0, 1, 3]) };
  const withLearner = [member(0), member(1), member(2), member(3), member(4, { role: 'learner' })];

  it.each<[string, Facts, string]>([
    ['the unit is missing', stoppedState({ kind: 'missing' }), 'service'],
    ['the unit is masked', stoppedState({ kind: 'masked' }), 'service'],
    ['the TLS files are lost', { files: { kind: 'lost', why: '' } }, 'files'],
    ['the state directory is full', { localNode: localNode({ stateBytes: 1 }) }, 'journalRoom'],
    ['the data cannot be moved', { data: dataDirFacts({ moveBlocker: 'immutable' }) }, 'dataImmovable'],
    ['the WAL disk is full', walDisk(1), 'room'],
    ['the WAL disk is not mounted', walDisk(2 ** 40, 'not mounted'), 'otherDisk'],
    [
      'a needed voter is being defragmented',
      { cluster: cluster([0, 1, 2], [0, 1], { defragmenting: [testMemberId(0)] }) },
      'quorum',
    ],
    [
      'only a learner would complete the quorum',
      { cluster: cluster([], [0, 1, 4], { members: withLearner }) },
      'quorum',
    ],
    ['a voter is down and will not be replaced', { ...oneDown, peers: [peer(4)] }, 'forecast'],
    [
      "that voter's repair is paused",
      { ...oneDown, peers: [peer(4, { intent: 'rejoin', paused: true })] },
      'forecast',
    ],
  ])('if %s', (_, facts, guard) => {
    expect(failed(walDisk(2 ** 40))).toEqual([]);
    expect(failed(facts)).toContain(guard);
  });
});

it('a wait for silent agents is not interrupted by further comparisons', () => {
  const peers = [unreachablePeer(0), unreachablePeer(1)];
  expect(outcome(observed({ ...stoppedState(), ...removed, peers, log: logOf('silent', 60_000) }))).toBe(
    'lastCopy',
  );
});

it('a removed member is compared at once, and stopped if it has lost writes, also in watch mode', () => {
  const looping = {
    ...stoppedState({ kind: 'restarting' }),
    ...removed,
    ...watching,
    durations: { removed: 1 },
  };
  expect(outcome(observed({ ...looping, log: { kind: 'notCompared' } }))).toBe('compareLog');
  expect(outcome(observed({ ...looping, log: lost }))).toBe('stopEtcd');
});

it.each<[string, ObservedState]>([
  ['is missing', wipedState()],
  ['belongs to a member that serves', observed({ order })],
  [
    'was abandoned in a restore',
    observed({
      ...stoppedState(),
      localNode: localNode({ clusterId: testMemberId(9) as never, previousIds: [clusterId] }),
    }),
  ],
])('data that %s needs no comparison', (_, state) => {
  expect(outcome({ ...state, log: { kind: 'notCompared' } })).toBe('beginRepair');
});

it.each<[LogComparison, Parameters<typeof journal>[0], object]>([
  [{ kind: 'notCompared' }, {}, { kind: 'compareLog' }],
  [logOf('matches'), {}, { kind: 'quarantineData' }],
  [logOf('matches'), { keepsData: true }, { kind: 'quarantineData', keep: true }],
  [logOf('inconclusive'), {}, { kind: 'quarantineData', keep: true }],
  [logOf('silent'), {}, { kind: 'quarantineData', keep: true }],
  [logOf('inconclusive'), { joining: true }, { kind: 'quarantineData' }],
  [lost, {}, { kind: 'abandonRepair' }],
  [lost, { rule: 'replaceMember', joining: true }, { kind: 'quarantineData', keep: true }],
  [lost, { rule: 'replaceMember' }, { kind: 'quarantineData', keep: true }],
])('before the data moves, the log %j and the journal %j lead to %j', (log, change, step) => {
  expect(plannedStep(observed({ ...stoppedState(), ...removed, log, journal: journal(change) }))).toEqual(
    step,
  );
});

describe('the limit on repairs', () => {
  const repairs = (...minutesAgo: number[]) =>
    minutesAgo.map((minutes) => {
      const endedMs = wallMs - minutes * 60_000;
      return { rule: 'rejoinDataGone', startedMs: endedMs - 1_000, endedMs };
    });
  const requested = (...minutesAgo: number[]) =>
    repairs(...minutesAgo).map((each) => ({ ...each, rule: 'replaceMember' }));

  it.each<[string, Facts, string]>([
    ['two repairs have just failed', { history: repairs(0.2, 0.1) }, 'beginRepair'],
    ['three have', { history: repairs(3, 2, 1) }, 'notFlapping'],
    [
      'the third failed an hour ago',
      { history: repairs(63, 62, 61), relapsedMs: wallMs - 3_600_000 },
      'notFlapping',
    ],
    ['the third lasted for an hour', { history: repairs(63, 62, 61) }, 'beginRepair'],
    ['the first is a day old', { history: repairs(1_441, 1_439, 1_438), relapsedMs: 0 }, 'beginRepair'],
    ['the repairs are in the future', { history: repairs(-1, -2, -3) }, 'beginRepair'],
    ['an operator requested them', { history: requested(3, 2, 1) }, 'beginRepair'],
    [
      'an operator has replaced the member since',
      { history: [...repairs(4, 3, 2), ...requested(1)] },
      'beginRepair',
    ],
    ['an operator requests another', { history: repairs(3, 2, 1), order }, 'beginRepair'],
  ])('if %s', (_, facts, expected) => {
    expect(outcome(wipedState(facts))).toBe(expected);
  });
});

describe("an operator's request", () => {
  it.each<[string, Facts]>([
    ['watch mode', watching],
    ['the wait after a manual stop', stoppedState({ kind: 'inactive', stoppedCleanly: true, forMs: 1 })],
    ['the wait after a removal', { ...removed, durations: { removed: 1, dataGone: 5_000 } }],
  ])('outranks %s', (_, facts) => {
    expect(plannedStep(wipedState(facts))).toBeUndefined();
    expect(planHeal(wipedState({ ...facts, order })).decision).toMatchObject({
      rule: 'replaceMember',
      step: { kind: 'beginRepair' },
    });
  });

  it('to restore the cluster includes a node that returns later, also in watch mode', () => {
    const restored = localNode({ clusterId: testMemberId(9) as never, previousIds: [clusterId] });
    expect(outcome(observed({ ...stoppedState(), ...watching, localNode: restored }))).toBe('beginRepair');
  });

  it('continues in watch mode, unlike an automatic repair', () => {
    for (const rule of ['replaceMember', 'rejoinReplaced'] as const)
      expect(outcome(wipedState({ ...watching, journal: journal({ rule }) }))).toBe('removeMember');
    expect(outcome(wipedState({ ...watching, journal: journal() }))).toBe('mode');
  });

  it.each<[string, Facts]>([
    ['quorum', { cluster: cluster([0, 1, 2], [0]) }],
    ['notPaused', paused],
    ['forecast', { cluster: cluster([0], [0]), localNode: localNode({ learners: false }) }],
  ])('does not outrank the guard %s', (guard, facts) => {
    expect(outcome(wipedState({ ...facts, order }))).toBe(guard);
  });
});

describe.each<[string, Facts]>([
  ['normally', {}],
  ['during a pause', paused],
  ['in watch mode', watching],
])('a manual repair, %s,', (_, facts) => {
  const wiped = wipedState({ ...facts, ...removed, durations: { removed: 9_000, dataGone: 5_000 } });
  const members = [member(0), member(1), member(2, { id: testMemberId(7), started: false })];
  const added = { cluster: cluster([0, 1], [0, 1], { members }) };
  const starting = { service: { ...wiped.service, isStartWaiting: true } };

  it.each([9_000, 90_000])('names a mistyped peer URL after %i ms', (removedMs) => {
    const typo = member(7, { node: '', started: false, peerURLs: ['https://10.0.0.2:2830'] });
    const mistyped = cluster([0, 1], [0, 1], { members: [member(0), member(1), typo] });
    const { waiting } = planHeal({
      ...wiped,
      ...starting,
      cluster: mistyped,
      durations: { removed: removedMs, dataGone: 5_000 },
    });
    expect(waiting.at(-1)?.reason).toMatch(/:2830.*etcdctl member remove 0+7/);
  });

  it('is left alone until the member has been added and a start is requested', () => {
    for (const more of [{}, added, starting]) expect(outcome({ ...wiped, ...more })).toBe('rejoinRemoved');
    expect(outcome({ ...wiped, ...added, ...starting })).toBe('beginRepair');
  });
});
