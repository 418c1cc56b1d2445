import { expect, test } from 'vitest';
import { snapshotsSchema } from '../../../store/topology/schema/snapshot-settings.js';
import {
  type SnapshotScheduleEvent,
  scheduledSnapshotLines,
  scheduledSnapshots,
} from './scheduled-snapshots.js';

const hourMs = 3_600_000;
const hourly = snapshotsSchema.parse({ every: '1h' });

/** All times are in hours before now. */
interface Situation {
  readonly newest?: number;
  readonly unchanged: number;
  readonly isComplete?: boolean;
  readonly events?: readonly (readonly [SnapshotScheduleEvent['kind'], number])[];
}

function evaluate({ newest, unchanged, isComplete = true, events = [] }: Situation, isRestored = false) {
  const recorded = events.map(([kind, age]) => ({ kind, ageMs: age * hourMs, message: `${kind} ${age}` }));
  return scheduledSnapshots(
    hourly,
    [
      { node: 'n1', snapshotAgeMs: null },
      { node: 'n2', snapshotAgeMs: newest === undefined ? null : newest * hourMs },
    ],
    { unchangedMs: unchanged * hourMs, isComplete, isRestored, agents: [{ node: 'n1', events: recorded }] },
  );
}

test.each<[string, Situation]>([
  ['none has ever succeeded, and no agent has tried', { unchanged: 2.1 }],
  ['the newest is more than two intervals old', { newest: 2.1, unchanged: 9 }],
  ['the topology changed while attempts were failing', { unchanged: 0, events: [['failed', 2.1]] }],
  ['the topology changed while the disk was full', { newest: 4, unchanged: 0, events: [['waiting', 3]] }],
  ['the first attempt has failed', { unchanged: 0.1, events: [['failed', 0.01]] }],
  ['an attempt never finished', { unchanged: 0, events: [['decided', 3]] }],
  ['one agent is down and another fails', { unchanged: 9, isComplete: false, events: [['failed', 3]] }],
])('scheduled snapshots are reported as overdue if %s', (_, situation) => {
  expect(evaluate(situation).overdue).toBe(true);
});

test.each<[string, Situation]>([
  ['the first snapshot is in progress', { unchanged: 1.9, events: [['decided', 0.1]] }],
  [
    'the first attempt failed, but an unreachable agent may have one',
    { unchanged: 1, isComplete: false, events: [['failed', 0.1]] },
  ],
  ['the interval was shortened recently', { newest: 5, unchanged: 0.1 }],
  ['one agent fails and another succeeds', { newest: 1.9, unchanged: 9, events: [['failed', 5]] }],
  ['the failures precede the newest snapshot', { newest: 3, unchanged: 0, events: [['failed', 5]] }],
  ['an unreachable agent may have a newer one', { newest: 2.5, unchanged: 9, isComplete: false }],
  [
    'the same agent succeeded after failing',
    {
      unchanged: 0,
      events: [
        ['failed', 5],
        ['done', 4],
      ],
    },
  ],
])('scheduled snapshots are not reported as overdue if %s', (_, situation) => {
  expect(evaluate(situation)).toMatchObject({ overdue: false, failures: [] });
});

test("an agent's latest snapshot failure is still reported while its next attempt is running", () => {
  const { failures } = evaluate({
    unchanged: 9,
    events: [
      ['failed', 3],
      ['failed', 1],
      ['decided', 0],
    ],
  });
  expect(failures).toEqual([{ node: 'n1', message: 'failed 1' }]);
});

test('without a schedule, an old snapshot is not overdue', () => {
  const history = { unchangedMs: 99 * hourMs, isComplete: true, agents: [] };
  const views = [{ node: 'n1', snapshotAgeMs: 99 * hourMs }];
  expect(scheduledSnapshots(undefined, views, history).overdue).toBe(false);
});

test.each<[string, boolean, Situation]>([
  ['is in progress', false, { unchanged: 0.2, events: [['decided', 0.1]] }],
  ['follows one that the restore interrupted', false, { unchanged: 0.1, events: [['failed', 0.11]] }],
  ['has failed', true, { unchanged: 0.1, events: [['failed', 0.09]] }],
  ['lacks disk space', true, { unchanged: 0.1, events: [['waiting', 0.09]] }],
  ['takes more than 15 minutes', true, { unchanged: 0.26 }],
])('if the first snapshot after a restore %s, it is overdue: %s', (_, overdue, situation) => {
  expect(evaluate(situation, true)).toMatchObject({ overdue, noneSinceRestore: true });
});

test('an unfinished restore is not reported as a cluster without snapshots', () => {
  expect(scheduledSnapshotLines(evaluate({ unchanged: 0 }), true, true)).toEqual([
    'snapshots: every 1h; postponed until the operation has finished',
  ]);
});
