import { expect, it } from 'vitest';
import type { AgentHost } from '../../host/agent-host.js';
import { MaintenanceState } from './maintenance-state.js';

it('a snapshot or a command postpones a leadership transfer until 30 s after its end', async () => {
  let nowMs = 0;
  const state = new MaintenanceState({ clock: { monotonicMs: () => nowMs } } as AgentHost);
  const isPostponedAt = (atMs: number) => {
    nowMs = atMs;
    return state.localWork !== undefined;
  };
  expect(isPostponedAt(0)).toBe(false);
  await state.duringSnapshot(async () => expect(isPostponedAt(60_000)).toBe(true));
  expect([89_000, 90_000].map(isPostponedAt)).toEqual([true, false]);
  state.hold('id', 'a restart', 30_000);
  expect(isPostponedAt(100_000)).toBe(true);
  state.hold('id', 'a restart', 0);
  expect([129_000, 130_000].map(isPostponedAt)).toEqual([true, false]);
});
