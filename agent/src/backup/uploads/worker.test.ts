import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { segmentName } from '@etcd-agent/etcd';
import { expect, onTestFinished, test, vi } from 'vitest';
import * as workers from '../../host/worker-process.js';
import * as buckets from './open-bucket.js';
import { pruneLog, runUploadWorker } from './worker.js';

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

/** Runs a job in this process, on a bucket whose prefix belongs to `owner`. */
async function runJob(kind: string, owner: string) {
  const written: string[] = [];
  let result: object | undefined;
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
  vi.spyOn(os, 'setPriority').mockReturnValue();
  syncBuiltinESMExports();
  vi.spyOn(buckets, 'openBucket').mockReturnValue({
    destination: { prefix: '' },
    get: async () => Buffer.from(JSON.stringify({ owner })),
    put: async (key: string) => written.push(key),
  } as never);
  vi.spyOn(workers, 'serveJob').mockImplementation(async (execute) => {
    result = await execute({
      kind,
      cluster: 'prod',
      node: 'a',
      config: { owner: 'ours' },
      takenAt: '2026-01-01',
      revision: 7,
    });
  });
  await runUploadWorker();
  expect(os.setPriority).toHaveBeenCalled();
  return { result, written };
}

test.each(['check', 'upload', 'mark', 'prune'])(
  "the %s job leaves another cluster's prefix unchanged",
  async (kind) => {
    expect(await runJob(kind, 'theirs')).toMatchObject({
      result: { problem: { kind: 'foreignOwner' } },
      written: [],
    });
  },
);

test("a snapshot under this cluster's prefix is marked", async () => {
  expect((await runJob('mark', 'ours')).written).toEqual(['prod/snapshots/20260101T000000Z-rev7-a.defect']);
});
