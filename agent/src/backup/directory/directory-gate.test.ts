import { setImmediate } from 'node:timers/promises';
import { systemClock } from '@etcd-agent/platform';
import { expect, test, vi } from 'vitest';
import { DirectoryGate } from './directory-gate.js';

const file = '/mnt/etcd/a';
const hung = 'cannot use /mnt/etcd: its file system is not responding';
const messageOf = (call: Promise<unknown>) => call.catch((error: Error) => error.message);

function setUp() {
  let nowMs = 0;
  const timers = new Map<() => void, number>();
  const sleep = (ms: number, signal?: AbortSignal) =>
    new Promise<void>((resolve) => {
      timers.set(resolve, nowMs + ms);
      signal?.addEventListener('abort', () => timers.delete(resolve));
    });
  async function advance(ms: number) {
    await setImmediate();
    nowMs += ms;
    for (const [fire, dueMs] of timers) if (dueMs <= nowMs) fire();
    await setImmediate();
  }
  const waiting: (() => void)[] = [];
  const block = () => new Promise<void>((resolve) => waiting.push(resolve));
  const inspect = vi.fn(async () => {});
  const gate = new DirectoryGate({ ...systemClock, monotonicMs: () => nowMs, sleep }, inspect);
  gate.add('/mnt/etcd');
  async function hang() {
    await setImmediate();
    inspect.mockImplementation(block);
    const refreshed = messageOf(gate.refresh(file));
    await advance(8_000);
    expect(await refreshed).toBe(hung);
  }
  async function resume() {
    inspect.mockResolvedValue();
    for (const resolve of waiting) resolve();
    await setImmediate();
  }
  return { gate, inspect, advance, block, hang, resume };
}

test('a mount that hangs while the agent is idle blocks no thread and only one probe', async () => {
  const { gate, inspect, advance, block, resume } = setUp();
  await gate.refresh(file);
  await advance(2_000);
  inspect.mockClear().mockImplementation(block);
  const action = vi.fn(async () => 'read');
  const first = messageOf(gate.call(file, action));
  await advance(8_000);
  expect(await first).toBe(hung);
  await expect(gate.call(file, action)).rejects.toMatchObject({
    missing: false,
    damaged: false,
    retryable: true,
  });
  await expect(gate.refresh(file)).rejects.toThrow(hung);
  expect(action).not.toHaveBeenCalled();
  expect(inspect).toHaveBeenCalledOnce();
  await resume();
  expect(await gate.call(file, action)).toBe('read');
});

test('a mount that hangs during work blocks two threads, and the queued calls never run', async () => {
  const { gate, block, hang, resume } = setUp();
  const action = vi.fn(block);
  const calls = [1, 2, 3, 4].map(() => messageOf(gate.call(file, action)));
  await hang();
  expect(await Promise.all(calls)).toEqual([hung, hung, hung, hung]);
  await resume();
  expect(action).toHaveBeenCalledTimes(2);
  expect(await Promise.all([1, 2, 3, 4].map((each) => gate.call(file, async () => each)))).toEqual([
    1, 2, 3, 4,
  ]);
});

test('calls share a recent probe, and fail at once if the directory is known to be unavailable', async () => {
  const { gate, inspect, advance } = setUp();
  await gate.refresh(file);
  inspect.mockRejectedValue(new Error(hung));
  await gate.call(file, async () => {});
  await expect(gate.refresh(file)).rejects.toThrow(hung);
  await advance(2_000);
  await expect(gate.call(file, async () => {})).rejects.toThrow(hung);
  expect(inspect).toHaveBeenCalledTimes(2);
});

test('calls to a frozen file system time out, although it answers probes', async () => {
  const { gate, block, advance, resume } = setUp();
  const calls = [1, 2].map(() => messageOf(gate.call(file, block)));
  await advance(119_000);
  await gate.refresh(file);
  await advance(1_000);
  expect(await Promise.all(calls)).toEqual([hung, hung]);
  await expect(gate.refresh(file)).rejects.toThrow('have not returned');
  await resume();
  await gate.refresh(file);
});

test('an open file is closed once the mount has returned', async () => {
  const { gate, hang, resume } = setUp();
  await hang();
  const close = vi.fn(async () => {});
  await expect(gate.release(file, close)).rejects.toThrow(hung);
  await resume();
  await gate.refresh(file);
  await gate.refresh(file);
  await setImmediate();
  expect(close).toHaveBeenCalledOnce();
});

test('a directory stays covered until its last user has finished', () => {
  const { gate } = setUp();
  gate.add('/mnt/etcd')();
  gate.add('/mnt/etcd2')();
  expect([file, '/mnt/etcd2/a'].map((path) => gate.covers(path))).toEqual([true, false]);
});
