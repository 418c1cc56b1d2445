import { expect, test } from 'vitest';
import type { AgentHost } from '../../../host/agent-host.js';
import { HostReadCache } from './host-read-cache.js';

function world() {
  const state = { nowMs: 0, id: 'first', stats: 0 };
  const host = {
    clock: { monotonicMs: () => state.nowMs },
    files: { stat: async () => ({ kind: 'file', size: ++state.stats }) },
    machine: { fileSystemOf: async () => ({ id: state.id, mountPoint: '/' }) },
  };
  const hosts = new HostReadCache(host as unknown as AgentHost);
  const idIn = async (isLight: boolean) => (await hosts.forPoll(isLight).machine.fileSystemOf('/data')).id;
  return { state, hosts, idIn };
}

test('a lightweight poll, which caches mount information, detects a changed file system within a minute', async () => {
  const { state, idIn } = world();
  await idIn(true);
  state.id = 'second';
  expect(await idIn(true)).toBe('first');
  state.nowMs = 60_000;
  expect(await idIn(true)).toBe('second');
});

test('a full poll detects a changed file system immediately, and updates the cache that lightweight polls use', async () => {
  const { state, idIn } = world();
  await idIn(true);
  state.id = 'second';
  expect([await idIn(false), await idIn(true)]).toEqual(['second', 'second']);
});

test('a lightweight poll calls stat once per path, while a full poll calls it every time', async () => {
  const { state, hosts } = world();
  const statTwice = async (isLight: boolean) => {
    const { files } = hosts.forPoll(isLight);
    await files.stat('/data');
    await files.stat('/data');
    return state.stats;
  };
  expect([await statTwice(true), await statTwice(true), await statTwice(false)]).toEqual([1, 2, 4]);
});
