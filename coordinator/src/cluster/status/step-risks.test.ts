import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type StagedNode, statusFactsOf, waitOf } from '../../testing/status-facts.js';
import { diagnose } from './diagnose.js';
import {
  diagnosisOf,
  failed,
  listOf,
  lost,
  paused,
  stepsOf,
  survivor,
  watch,
  wiped,
} from './testing/staged.js';

const serving = (wait: string): StagedNode => ({
  waits: [waitOf(wait)],
  report: { waitDurations: { [waitOf(wait).rule]: 1e7 } },
});
const forked: StagedNode = { etcd: 'silent', waits: [waitOf('writesLost', { hasNoWrites: true })] };
const badBlock: StagedNode = {
  etcd: 'silent',
  waits: [waitOf('damagedDatabase', { override: 'touch', hasBadBlock: true })],
};
const states: StagedNode[] = [
  survivor,
  lost,
  wiped,
  forked,
  badBlock,
  { failure: 'refused' },
  { etcd: 'silent', failure: 'refused' },
  { etcd: 'silent', failure: 'notEnrolled' },
  ...[
    'writesLost',
    'rejoinCorrupt',
    'rejoinRolledBack/diskBehind',
    'foreignData',
    'unhang',
    'etcdCrashes/startsFail',
    'etcdCrashes/diskFull',
    'etcdCrashes/outOfMemory',
    'startEtcd/stoppedByHand',
    'rejoinDataGone/stoppedByHand',
    'rejoinRemoved',
  ].map((wait) => failed(wait)),
  ...[
    'etcdCrashes/dataDirInUse',
    'damagedDatabase',
    'rejoinHashDiffers/mode',
    'restoreFiles/mode',
    'rejoinDataGone/mode',
    'rejoinDataGone/twoHosts',
  ].map(serving),
];
const state = fc.oneof(
  { weight: 1, arbitrary: fc.constant<StagedNode>({}) },
  { weight: 3, arbitrary: fc.constantFrom(...states) },
);

/** Checks each diagnosis of three members. A single member cannot serve. */
async function forEveryCluster(check: (diagnosis: ReturnType<typeof diagnosisOf>, up: string[]) => void) {
  const property = fc.property(
    fc.tuple(state, state, state),
    fc.constantFrom({}, watch, paused),
    (nodes, healing) => {
      const up = nodes.flatMap(({ etcd }, at) => (etcd === undefined ? `n${at}` : []));
      const staged = nodes.map((node, at) => [
        `n${at}`,
        { ...(up.length < 2 && survivor), ...node, healing },
      ]);
      check(diagnosisOf(Object.fromEntries(staged)), up.length < 2 ? [] : up);
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 3_000 });
}

const isLossy = (text: string) => /coordinator (recover|restore (?!--resume))/.test(text);

test('a step that loses writes never precedes one that does not, and is never first while a quorum serves', async () => {
  await forEveryCluster(({ problems }, up) => {
    const steps = problems.filter(
      ({ severity, action }) => severity === problems[0]!.severity && action.kind !== 'none',
    );
    const losses = steps.map(({ action }) => isLossy(action.text));
    expect(losses).toEqual(losses.toSorted());
    if (up.length > 0) expect(problems.filter(({ action }) => isLossy(action.text))).toEqual([]);
  });
});

test('a step that stops or removes a member says so if, and only if, the quorum needs that member', async () => {
  let warnings = 0;
  await forEveryCluster(({ problems }, up) => {
    for (const { action, alternatives, nodes } of problems)
      for (const { text } of [action, ...alternatives]) {
        const isManual = /stop that process|shut down/.test(text);
        const stopped = up.filter((node) =>
          isManual
            ? nodes.includes(node)
            : new RegExp(`coordinator (restart|member re\\w+)( n\\d)* ${node}`).test(text),
        );
        const isNeeded = stopped.length > 0 && up.length - (isManual ? stopped.length : 1) < 2;
        expect(text.includes('the quorum needs'), text).toBe(isNeeded);
        warnings += Number(isNeeded);
      }
  });
  expect(warnings).toBeGreaterThan(50);
});

test.each([
  ['diskFull', failed('lowDiskSpace', 'rejoinCorrupt')],
  ['diskFull', failed('lowDiskSpace/noInodes', 'etcdCrashes/startsFail')],
  ['diskErrors', badBlock],
  ['outOfMemory', failed('etcdCrashes/outOfMemory')],
])("the host's fault %s precedes its symptoms", (id, n2) => {
  expect(listOf({ n2 })[0]).toBe(`${id} n2`);
});

test('a crash keeps its log line if a full disk is only suspected', () => {
  expect(diagnosisOf({ n2: failed('lowDiskSpace', 'etcdCrashes/startsFail') }).problems).toMatchObject([
    { id: 'diskFull' },
    { id: 'etcdCrashing', detail: 'reason for etcdCrashes' },
  ]);
  expect(listOf({ n2: failed('lowDiskSpace', 'etcdCrashes/diskFull') })).toEqual(['diskFull n2']);
});

test('an agent that cannot observe its failed disk is not called unusable', () => {
  const facts = statusFactsOf({ n2: { etcd: 'silent', failure: 'other' } });
  Object.assign(facts.agents.failures[0]!, { healing: { waiting: [waitOf('startEtcd/dataDirUnseen')] } });
  expect(diagnose(facts).problems.map(({ id }) => id)).toEqual(['diskErrors']);
});

test.each<[string, StagedNode, RegExp]>([
  ['an agent that may be unable to start', { failure: 'refused' }, /if it does not start.*iavail/],
  [
    'a member that runs again after an OOM kill',
    { healing: { seen: [{ what: 'outOfMemory', text: 'killed' }] } },
    /add memory/,
  ],
  [
    "another user's data",
    { etcd: 'silent', waits: [waitOf('etcdCrashes/forbidden', { etcdUser: 'kube' })] },
    /chown kube: .*chown -R kube: /,
  ],
  [
    'a slow leader without a faster follower',
    { waits: [waitOf('moveSlowLeader', { isFutile: true })] },
    /^fix the cause/,
  ],
  ['a clone', failed('wrongAddress'), /unless another host has that address.*add-a-clone/s],
  ['a fork without client writes', forked, /^coordinator member replace n2[^\n]*$/],
])('the advice fits %s', (_, n2, advice) => {
  expect(stepsOf({ n2 })).toMatch(advice);
});

test('a missed change precedes its symptoms, but missing key pins matter only if peers are rejected', () => {
  const missed = (...subjects: string[]) => ({
    missedChanges: [{ node: 'n2', subjects, lacksKeyPins: true }],
  });
  const n2 = { ...failed('rejoinRolledBack/lastCopy'), misses: ['n0'] };
  expect(listOf({}, missed('healing'))).toEqual(['changeMissed n2']);
  expect(listOf({}, missed())).toEqual([]);
  expect(listOf({ n2 }, missed())[0]).toBe('changeMissed n2');
});

test('no snapshots are moved into a directory that is unavailable', () => {
  expect(
    listOf({ n2: { waits: [waitOf('snapshotDirUnavailable'), waitOf('snapshotsLeftBehind')] } }),
  ).toEqual(['snapshotDirUnavailable n2']);
});
