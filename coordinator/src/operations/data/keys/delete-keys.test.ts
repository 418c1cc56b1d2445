import { isInRange, type KeyClient, type KeyRange, prefixRange } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import { deleteKeys } from './delete-keys.js';
import { planWatchedDeletion } from './plan/deletion-ranges.js';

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
    ...planWatchedDeletion(ranges, keys.length),
    keyClient: { call: (run) => run(client) },
    clock: systemClock,
    onProgress: () => {},
    signal: new AbortController().signal,
  });
  expect(sizes).toEqual([1, 1, 1]);
  expect(result).toMatchObject({ deleted: 3, left: 0 });
});

test('a large deletion keeps its batches, and asks for a restart', () => {
  expect(planWatchedDeletion(ranges, 5_001)).toEqual({
    singleRanges: [],
    warnings: [expect.stringContaining('restart the API servers and the controllers')],
  });
});
