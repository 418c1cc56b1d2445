import type { MemberSpec } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import type { AgentHost } from '../../host/agent-host.js';
import type { ClusterObservation } from './cluster/observe-cluster.js';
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
  state.block('id', 'a restart', 30_000);
  expect(isPostponedAt(100_000)).toBe(true);
  state.block('id', 'a restart', 0);
  expect([129_000, 130_000].map(isPostponedAt)).toEqual([true, false]);
});

it.each([
  ['its deadline passes', 60_000, 7],
  ['etcd exits', 59_000, undefined],
])("a restarted agent honors its predecessor's defragmentation until %s", async (_until, endMs, endPid) => {
  let nowMs = 0;
  const removed: string[] = [];
  const state = new MaintenanceState({
    clock: { monotonicMs: () => nowMs },
    paths: { defragmenting: 'marker' },
    files: {
      readText: async (path: string) => (path === 'marker' ? '60000\n' : ''),
      remove: async (path: string) => removed.push(path),
    },
    database: { afterOnline: async () => {} },
  } as unknown as AgentHost);
  const runningAt = async (atMs: number, pid: number | undefined) => {
    nowMs = atMs;
    const spec = { maintenance: {}, etcd: {} } as MemberSpec;
    const observation = { endpoints: [], peers: [] } as unknown as ClusterObservation;
    return (await state.facts(spec, observation, pid, undefined))?.running;
  };
  expect(await runningAt(0, 7)).toBe('defragment');
  expect(await runningAt(59_000, 7)).toBe('defragment');
  expect(await runningAt(endMs, endPid)).toBeUndefined();
  expect(removed).toEqual(['marker']);
});

it('each command or snapshot postpones maintenance on all nodes until it finishes or expires', async () => {
  let nowMs = 0;
  const state = new MaintenanceState({ clock: { monotonicMs: () => nowMs } } as AgentHost);
  state.block('a', 'a restart', 1_000);
  state.block('b', 'an upgrade', 1_000);
  state.block('a', 'a restart', 0);
  nowMs = 999;
  expect([state.blockedBy, state.published()]).toEqual(['an upgrade', 'held']);
  nowMs = 1_000;
  await state.duringSnapshot(async () => {
    await state.duringSnapshot(() => Promise.reject(new Error('failed'))).catch(() => {});
    expect(state.published()).toBe('held');
  });
  expect(state.published()).toBeUndefined();
  state.isOffline = true;
  expect(state.published()).toBe('defragmenting');
});
