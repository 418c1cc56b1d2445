import { segmentName } from '@etcd-agent/etcd';
import { expect, test } from 'vitest';
import { pruneLog } from './worker.js';

test('the log in the bucket is pruned page by page, up to the first segment that is needed', async () => {
  let deleted = 0;
  const deletedBeforePage: number[] = [];
  async function* pages() {
    for (let first = 0; ; first += 1_000) {
      deletedBeforePage.push(deleted);
      yield Array.from({ length: 1_000 }, (_, at) => {
        const name = segmentName({ after: first + at, last: first + at + 1, revision: 1, atMs: 0 });
        return { key: `log/${name}.age`, sizeBytes: 1, modifiedAt: '' };
      });
    }
  }
  await pruneLog({ pages, delete: async () => void deleted++ }, 'log/', 2_500);
  expect([...deletedBeforePage, deleted]).toEqual([0, 1_000, 2_000, 2_500]);
});
