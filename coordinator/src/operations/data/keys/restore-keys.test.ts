import { EtcdError, type GuardedPut, type KeyClient } from '@etcd-agent/etcd';
import { expect, it } from 'vitest';
import { FakeKeyspace } from '../../../testing/fake-keyspace.js';
import { keyDiffStateOf, type SourceAndLiveKey, txnBytesPerKey } from './plan/restore-plan.js';
import { KeyWriter, type KeyWriterOptions } from './restore-keys.js';

const stored = (key: string, value = 'value') => ({
  key: Buffer.from(key),
  value: Buffer.from(value),
  lease: '0',
});

/** Restores missing keys into a store that accepts two keys and 100 bytes of values per transaction. */
async function restore(
  values: Record<string, string>,
  { losesReplies = false, stopAt = Infinity, writeMs = 0, readMs = 0, operations = 4 } = {},
) {
  const store = new Map<string, Uint8Array>();
  const controller = new AbortController();
  let nowMs = 0;
  const pauses: number[] = [];
  const client = {
    async putIfUnchanged(puts: readonly GuardedPut[]) {
      if (puts.length > 2 || puts.some(({ value }) => value.length > 100))
        throw new EtcdError('tooLarge', '', '');
      const conflicts = puts.filter(({ key }) => store.has(String(key)));
      if (conflicts.length === 0) for (const { key, value } of puts) store.set(String(key), value);
      if (store.size >= stopAt) controller.abort();
      nowMs += writeMs;
      return conflicts;
    },
    ping: async () => {},
    read: async (key: Uint8Array) => ({ value: store.get(String(key)) }),
  } as unknown as KeyClient;
  const writer = new KeyWriter({
    keyClient: {
      async call(run) {
        if (losesReplies) await run(client);
        return run(client);
      },
    },
    limits: { operations, bytes: 10_000 },
    clock: { monotonicMs: () => nowMs, sleep: async (ms) => void pauses.push(ms) },
    beforeBatch: () => {},
  });
  async function* pairs(): AsyncGenerator<SourceAndLiveKey> {
    for (const [key, value] of Object.entries(values)) {
      nowMs += readMs;
      yield { source: stored(key, value), live: undefined };
    }
  }
  const end = await writer.restore(pairs(), false, controller.signal);
  return { end, pauses, ...writer.tally, keys: [...store.keys()] };
}

it('splits a rejected transaction and skips only the key that is too large', async () => {
  expect(await restore({ a: '1', b: 'x'.repeat(101), c: '3', d: '4' })).toMatchObject({
    created: 3,
    tooLarge: 1,
    skipped: { tooLarge: ['b'] },
    keys: ['a', 'c', 'd'],
  });
});

it('does not report its own write as a conflict after a lost reply', async () => {
  expect(await restore({ a: '1', b: '2' }, { losesReplies: true })).toMatchObject({
    created: 2,
    conflicts: 0,
  });
});

it('stops after the current batch when interrupted', async () => {
  const values = Object.fromEntries([...'abcdefghij'].map((key) => [key, key]));
  expect(await restore(values, { stopAt: 1 })).toMatchObject({ end: 'interrupted', created: 4 });
});

it.each([
  ['a quarter of a fast transaction', 20, 0, 5],
  ['as long as a slow transaction', 80, 0, 80],
  ['less if reading the next batch took time', 80, 30, 50],
])('pauses for %s', async (_, writeMs, readMs, pauseMs) => {
  const { pauses } = await restore({ a: '1', b: '2', c: '3', d: '4' }, { operations: 2, writeMs, readMs });
  expect(pauses).toEqual([pauseMs]);
});

it('skips a key that has acquired a lease in the cluster', () => {
  expect(
    keyDiffStateOf({ source: stored('a'), live: { ...stored('a', 'other'), lease: '1f', modRevision: '5' } }),
  ).toBe('leased');
});

it.each([
  ['protobuf objects', 'k8s\0object', 2],
  ['compressed objects', '\0k8s\x01deflated', 2],
  ['encrypted objects', 'k8s:enc:aescbc:v1:key1:text', 2],
  ['JSON objects', '{"apiVersion":"v1","kind":"Db","metadata":{"uid":"1"}}', 2],
  ['other values', '{"apiVersion":"v1"}', 1],
])('separates only Kubernetes objects, under any root: %s', async (_, value, transactions) => {
  const values = { '/tenant/dbs/shop/a': value, '/tenant/dbs/shop/b': value };
  expect(await restore(values)).toMatchObject({ created: 2, transactions });
  expect(await restore(values, { losesReplies: true })).toMatchObject({ created: 2, conflicts: 0 });
});

const { signal } = new AbortController();
const creation = (key: string) => ({ ...stored(key), modRevision: '0' });

function writerFor(keyClient: KeyWriterOptions['keyClient'], bytes = 10_000) {
  return new KeyWriter({
    keyClient,
    limits: { operations: 10, bytes },
    clock: { monotonicMs: () => 0, sleep: async () => {} },
    beforeBatch() {},
  });
}

it('a rewrite skips leased and deleted keys, and does nothing once interrupted', async () => {
  const keys = new FakeKeyspace({ plain: '1' });
  keys.put({ leased: '1' }, '7');
  const writer = writerFor(keys.keyClient);
  await writer.rewrite([Buffer.from('leased'), Buffer.from('deleted')], signal);
  await writer.rewrite([Buffer.from('plain')], AbortSignal.abort());
  expect(keys.revision).toBe('3');
  await writer.rewrite([Buffer.from('plain')], signal);
  expect(keys.revision).toBe('4');
});

it.each([
  ['the same value', 'value', false],
  ['another value before a retry', 'other', true],
])('an atomic group is abandoned if a client wrote %s', async (_, value, retries) => {
  const keys = new FakeKeyspace({ a: value });
  const writer = writerFor({
    async call(run) {
      if (retries) await run(keys.client);
      return run(keys.client);
    },
  });
  await writer.writeTogether(['a', 'b'].map(creation));
  expect(keys.values).toEqual({ a: value });
  expect(writer.tally).toMatchObject({ conflicts: 1, created: 0 });
});

it('fills each transaction up to the request size limit', async () => {
  const writer = writerFor(new FakeKeyspace().keyClient, 2 * txnBytesPerKey(1, 5));
  await writer.writeAll([...'abcdef'].map(creation), signal);
  expect(writer.tally).toMatchObject({ created: 6, transactions: 3, conflicts: 0 });
});

it('stops on an etcd error instead of skipping the key', async () => {
  const { client, keyClient } = new FakeKeyspace();
  client.putIfUnchanged = () => Promise.reject(new EtcdError('alarmed', '', 'no space'));
  await expect(writerFor(keyClient).writeAll([creation('a')], signal)).rejects.toThrow(EtcdError);
});
