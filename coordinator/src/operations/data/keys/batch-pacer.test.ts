import { isInRange, type KeyClient, prefixRange } from '@etcd-agent/etcd';
import { expect, it } from 'vitest';
import { BatchPacer } from './batch-pacer.js';
import { deleteKeys } from './delete-keys.js';
import { nextBatchPacing } from './plan/batch-pacing.js';
import { KeyWriter } from './restore-keys.js';

const { signal } = new AbortController();
const puts = Array.from({ length: 1_280 }, (_, at) => ({
  key: Buffer.from(`/app/${10_000 + at}`),
  value: Buffer.alloc(1_000),
  modRevision: '0',
}));

class FakeClock {
  nowMs = 0;
  readonly pauses: number[] = [];
  readonly monotonicMs = () => this.nowMs;
  readonly now = () => new Date(this.nowMs);
  readonly sleep = async (ms: number) => void this.pauses.push(Math.round(ms));
}

/** A member behind a network of 20 Mbit/s. Later changes to `timing` take effect. */
function memberWith(clock: FakeClock, timing: { roundTripMs: number; applyMs: number }): KeyClient {
  let stored = puts.map((put) => ({ ...put, createRevision: '1', version: '1', lease: '0' }));
  const spend = (bytes: number, applyMs: number) => {
    clock.nowMs += timing.roundTripMs + bytes / 2_500 + applyMs;
  };
  const client: Partial<KeyClient> = {
    ping: async (bytes) => spend(bytes, 0),
    count: async () => ({ count: stored.length, revision: '1' }),
    async page(range, limit) {
      const keys = stored.filter(({ key }) => isInRange(key, range));
      return { keys: keys.slice(0, limit), count: keys.length, revision: '1' };
    },
    async deleteRange(range) {
      spend(0, timing.applyMs);
      stored = stored.filter(({ key }) => !isInRange(key, range));
      return { deleted: 0, revision: '1' };
    },
    async putIfUnchanged(batch) {
      spend(batch.length * 1_060, timing.applyMs);
      return [];
    },
  };
  return client as KeyClient;
}

async function transactions(roundTripMs: number, applyMs: number) {
  const clock = new FakeClock();
  const client = memberWith(clock, { roundTripMs, applyMs });
  const keyClient = { call: <T>(run: (client: KeyClient) => Promise<T>) => run(client) };
  const limits = { operations: 128, bytes: 1e6 };
  const writer = new KeyWriter({ keyClient, clock, limits, beforeBatch: () => {} });
  await writer.writeAll(puts, signal);
  const ranges = [prefixRange(Buffer.from('/app/'))];
  const deletion = await deleteKeys({ ranges, keyClient, clock, onProgress: () => {}, signal });
  return {
    restore: writer.tally.transactions,
    delete: deletion.transactions,
    pauseMs: Math.max(...clock.pauses),
  };
}

it.each([0, 100])(
  'with a round trip of %d ms, only a slow etcd causes small batches and long pauses',
  async (roundTripMs) => {
    expect(await transactions(roundTripMs, 10)).toEqual({ restore: 10, delete: 3, pauseMs: 10 });
    const loaded = await transactions(roundTripMs, 80);
    expect(loaded.pauseMs).toBe(80);
    expect(Math.min(loaded.restore, loaded.delete)).toBeGreaterThan(30);
  },
);

it('the distance of the previous member does not hide the load after a failover', async () => {
  const clock = new FakeClock();
  const pacer = new BatchPacer(clock, nextBatchPacing);
  const far = memberWith(clock, { roundTripMs: 100, applyMs: 10 });
  const near = memberWith(clock, { roundTripMs: 1, applyMs: 109 });
  for (const client of [far, near]) await pacer.time(client, 0, () => client.putIfUnchanged([]));
  expect(pacer.keys).toBe(250);
});

it('a delay that has passed since the pings does not hide later load', async () => {
  const clock = new FakeClock();
  const pacer = new BatchPacer(clock, nextBatchPacing);
  const timing = { roundTripMs: 300, applyMs: 10 };
  const client = memberWith(clock, timing);
  for (const change of [{}, { roundTripMs: 1 }, { applyMs: 100 }]) {
    Object.assign(timing, change);
    await pacer.time(client, 0, () => client.putIfUnchanged([]));
  }
  expect(pacer.keys).toBe(250);
});
