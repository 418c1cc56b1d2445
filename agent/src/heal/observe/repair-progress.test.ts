import { type Files, silentLogger } from '@etcd-agent/platform';
import { expect, it } from 'vitest';
import type { ObservedState } from '../plan/observed-state.js';
import { journal, observed } from '../plan/testdata/observed-states.js';
import { busyEtcdText } from './local/busy-etcd-detector.js';
import { RepairProgress } from './repair-progress.js';

it('a join is not stalled while the member receives data, applies entries or is busy', async () => {
  let bytes = 0;
  const progress = new RepairProgress({
    log: silentLogger,
    files: { usedBytes: async () => bytes } as unknown as Files,
  });
  const stalledAt = (atMs: number, change: Partial<ObservedState> = {}) =>
    progress.stalledMs(observed({ journal: journal({ joining: true }), ...change }), 'data', atMs);
  expect([await stalledAt(10), await stalledAt(20)]).toEqual([0, 10]);
  bytes += 1;
  expect(await stalledAt(30)).toBe(0);
  expect(await stalledAt(40, { data: { ...observed().data, busy: busyEtcdText } })).toBe(0);
  const own = { ...observed().own, appliedIndex: '101' };
  expect(await stalledAt(50, { own })).toBe(0);
});
