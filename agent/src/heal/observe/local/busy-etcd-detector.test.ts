import { expect, test } from 'vitest';
import type { AgentHost } from '../../../host/agent-host.js';
import { BusyEtcdDetector } from './busy-etcd-detector.js';

/** Returns the last second at which a silent etcd counted as working, or 0. */
async function toleratedUntil(size: number, activityAt: (second: number) => object) {
  let second = 0;
  const work = new BusyEtcdDetector({
    clock: { monotonicMs: () => second * 1_000 },
    files: { stat: async () => ({ kind: 'file', size }) },
    machine: { processActivity: async () => ({ cpuMs: 9e6, majorFaults: 7, ...activityAt(second) }) },
  } as unknown as AgentHost);
  let last = 0;
  for (; second < 6_000; second += 1) if (await work.isProgressing(1, '/data', 30_000)) last = second;
  return last;
}
const GiB = 1024 ** 3;

test('an etcd that computes or reads is left alone until it has made no progress for the hang timeout', async () => {
  expect(await toleratedUntil(8 * GiB, (second) => ({ cpuMs: Math.min(second, 900) * 500 }))).toBe(929);
  expect(await toleratedUntil(8 * GiB, (second) => ({ majorFaults: Math.min(second, 900) }))).toBe(929);
});

test('a frozen or deadlocked etcd gets no extra time, whatever its size', async () => {
  expect(await toleratedUntil(8 * GiB, () => ({}))).toBe(0);
  expect(await toleratedUntil(8 * GiB, (second) => ({ cpuMs: second * 50 }))).toBe(0);
});

test('an endless loop gets ten minutes per GiB', async () => {
  expect(await toleratedUntil(GiB, (second) => ({ cpuMs: second * 1_000 }))).toBe(599);
  expect(await toleratedUntil(GiB / 1_024, (second) => ({ cpuMs: second * 1_000 }))).toBe(0);
});

/** Returns the last second at which the file excused a silent etcd, or -1. */
async function activeUntil(name: string, statusAt: (second: number) => { size: number; changedMs: number }) {
  let second = 0;
  const leftover = { size: GiB, changedMs: -1e9 };
  const work = new BusyEtcdDetector({
    clock: { monotonicMs: () => second * 1_000, now: () => new Date(second * 1_000) },
    files: {
      list: async () => ['00.snap.db', name],
      stat: async (path: string) => ({
        kind: 'file',
        ...(path.endsWith(`/${name}`) ? statusAt(second) : leftover),
      }),
    },
  } as unknown as AgentHost);
  let last = -1;
  for (; second < 2_000; second += 1) if (await work.activeTemporaryFile('/data', 30_000)) last = second;
  return last;
}

test.each(['10.snap.db', 'db.tmp.1', 'tmp123'])('an old %s does not excuse a hung etcd', async (name) => {
  expect(await activeUntil(name, () => ({ size: GiB, changedMs: -630_000 }))).toBe(-1);
  expect(await activeUntil(name, () => ({ size: GiB, changedMs: -620_000 }))).toBe(9);
});

test.each([0, 1e9, -1e9])(
  'a temporary file counts while it grows, and then according to its size, with a clock error of %i ms',
  async (errorMs) => {
    const growingTo = (bytes: number) => (second: number) => ({
      size: bytes * Math.min(1, second / 1_000),
      changedMs: Math.min(second, 1_000) * 1_000 + errorMs,
    });
    expect(await activeUntil('tmp123', growingTo(GiB))).toBe(1_629);
    expect(await activeUntil('tmp123', growingTo(1_024))).toBe(1_030);
  },
);
