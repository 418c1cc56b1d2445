import { isInRange, type KeyClient, type KeyRange, prefixRange } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import { FakeKeyspace } from '../../../testing/fake-keyspace.js';
import { deleteKeys } from './delete-keys.js';
import { batchKeysMax } from './plan/batch-pacing.js';

const ranges = [prefixRange(Buffer.from('/registry/'))];

test('each key that an API server watches is deleted at its own revision', async () => {
  let keys = ['a', 'ab', 'b'].map((name) => ({ key: Buffer.from(`/registry/pods/shop/${name}`) }));
  const within = (range: KeyRange) => keys.filter(({ key }) => isInRange(key, range));
  const sizes: number[] = [];
  const page = async (range: KeyRange) => ({ keys: within(range), count: within(range).length, more: false });
  const deleteRange = async (range: KeyRange) => {
    sizes.push(within(range).length);
    keys = keys.filter(({ key }) => !isInRange(key, range));
  };
  const client = { page, count: page, deleteRange } as unknown as KeyClient;
  const result = await deleteKeys({
    ranges,
    singleRanges: ranges,
    keyClient: { call: (run) => run(client) },
    clock: systemClock,
    onProgress: () => {},
    signal: new AbortController().signal,
  });
  expect(sizes).toEqual([1, 1, 1]);
  expect(result).toMatchObject({ deleted: 3, left: 0 });
});

const twoBatches = () =>
  new FakeKeyspace(
    Object.fromEntries(Array.from({ length: batchKeysMax + 1 }, (_, at) => [`/registry/${at}`, ''])),
  );

function deleteAll(
  { keyClient }: FakeKeyspace,
  onProgress: () => void,
  signal = new AbortController().signal,
) {
  const clock = { now: () => new Date(0), monotonicMs: () => 0, sleep: async () => {} };
  return deleteKeys({ ranges, keyClient, clock, onProgress, signal });
}

test('an interrupted deletion stops after the current batch', async () => {
  const keys = twoBatches();
  const controller = new AbortController();
  expect(await deleteAll(keys, () => controller.abort(), controller.signal)).toMatchObject({
    interrupted: true,
    left: 1,
  });
  expect(Object.keys(keys.values)).toHaveLength(1);
});

test('a key that a client keeps recreating is reported after three passes', async () => {
  const keys = new FakeKeyspace({ '/registry/a': '' });
  expect(await deleteAll(keys, () => keys.put({ '/registry/a': '' }))).toMatchObject({ deleted: 3, left: 1 });
});

test('a slow transaction is followed by a pause', async () => {
  let nowMs = 0;
  let pausedMs = 0;
  const { keyClient, client } = new FakeKeyspace({ '/registry/a': '' });
  const { deleteRange } = client;
  client.deleteRange = (range) => {
    nowMs += 500;
    return deleteRange(range);
  };
  const clock = {
    now: () => new Date(0),
    monotonicMs: () => nowMs,
    sleep: async (ms: number) => {
      pausedMs += ms;
    },
  };
  await deleteKeys({ ranges, keyClient, clock, onProgress() {}, signal: new AbortController().signal });
  expect(pausedMs).toBeGreaterThan(0);
});
