import { expect, test } from 'vitest';
import { ActiveConditions } from '../../heal/active-conditions.js';
import { observed } from '../../heal/plan/testdata/observed-states.js';
import { problemObserver } from './observe-problems.js';

/** The host has no files, and its last observation is an hour old. */
function observeDuringStall(isClone: boolean) {
  const clock = { monotonicMs: () => 3_600_000 };
  const conditions = new ActiveConditions(clock);
  conditions.raise('diskStalled', '/dev/vdb is stalled');
  const healer = { conditions, lastAssessment: () => ({ atMs: 0, observed: observed() }) };
  const sources = { reconciler: { healer, waiting: () => conditions.waiting() }, clones: { isClone } };
  return problemObserver({ clock } as never, sources as never)();
}

test('a stalled disk is reported although it blocks the healing loop', async () => {
  expect(await observeDuringStall(false)).toMatchObject({
    diskStalled: [{ node: 'etcd2', detail: '/dev/vdb is stalled' }],
    lowDiskSpace: 'unknown',
  });
});

test("a clone reports nothing under the original's name", async () => {
  expect(await observeDuringStall(true)).toBeUndefined();
});
