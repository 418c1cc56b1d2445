import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { segmentName } from '@etcd-agent/etcd';
import { OffsiteError } from '@etcd-agent/offsite';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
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
async function runJob(kind: string, owner: string, bucket: object = {}, job: object = {}) {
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
    ...bucket,
  } as never);
  vi.spyOn(workers, 'serveJob').mockImplementation(async (execute) => {
    result = await execute({
      kind,
      cluster: 'prod',
      node: 'a',
      config: { owner: 'ours' },
      takenAt: '2026-01-01',
      revision: 7,
      ...job,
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

describe('pruning a bucket', () => {
  const nameOf = (revision: number) => `20260101T0000${revision}Z-rev${revision}-a`;
  const keyOf = (revision: number, extension: string) => `prod/snapshots/${nameOf(revision)}.${extension}`;
  const snapshotKeys = (revision: number) => [keyOf(revision, 'json'), keyOf(revision, 'db.age')];
  const segmentKey = (last: number, history = 'current-1') =>
    `prod/log/${history}/${segmentName({ after: last - 1, last, revision: last, atMs: 0 })}.age`;
  const description = (revision: number, changes = {}) => ({
    format: 1,
    cluster: 'prod',
    incarnationId: 'current',
    clusterId: '1',
    node: 'a',
    takenAt: `2026-01-01T00:00:${revision}Z`,
    revision,
    logIndex: revision,
    etcdVersion: '3.5.30',
    sizeBytes: 1,
    encryptedBytes: 1,
    sha256: '0'.repeat(64),
    testRestore: 'passed',
    recipients: ['age1'],
    ...changes,
  });

  /** Prunes the snapshots at revisions 10 to 19 with `keep: 9`. A change of null removes an object, and an error fails its requests. */
  async function prune(changes: Record<string, object | null> = {}, cleanTimes: string[] = []) {
    const objects: Record<string, object | null> = {
      'prod/owner.json': { owner: 'ours' },
      'prod/log/current-1/notes.txt': {},
      [segmentKey(1, 'previous-1')]: {},
    };
    for (let revision = 10; revision < 20; revision++) {
      objects[keyOf(revision, 'json')] = description(revision);
      objects[keyOf(revision, 'db.age')] = {};
      objects[segmentKey(revision)] = {};
    }
    Object.assign(objects, changes);
    const deleted: string[] = [];
    const get = async (key: string) =>
      objects[key] instanceof Error
        ? Promise.reject(objects[key])
        : Buffer.from(JSON.stringify(objects[key]));
    const list = (prefix: string) =>
      Object.keys(objects)
        .filter((key) => key.startsWith(prefix) && objects[key] !== null)
        .map((key) => ({ key, sizeBytes: 1, modifiedAt: '2026-01-02' }));
    const bucket = {
      get,
      list,
      pages: (prefix: string) => [list(prefix)],
      delete: (key: string) => get(key).then(() => deleted.push(key)),
      abortStaleUploads: () => Promise.reject(new OffsiteError('accessDenied', '', '')),
    };
    const job = { config: { owner: 'ours', settings: { keep: 9 } }, after: nameOf(19), cleanTimes };
    return { deleted, ...(await runJob('prune', 'ours', bucket, job)) };
  }

  test('deletes the superseded snapshot, and then only the log that no other snapshot needs', async () => {
    expect(await prune()).toMatchObject({
      result: { kind: 'pruned', names: [nameOf(10)] },
      deleted: [...snapshotKeys(10), segmentKey(10), segmentKey(11)],
    });
  });

  test("deletes a wrong snapshot's mark after the snapshot", async () => {
    const { deleted } = await prune({ [keyOf(10, 'defect')]: {} });
    expect(deleted.slice(0, 3)).toEqual([...snapshotKeys(10), keyOf(10, 'defect')]);
  });

  test.each([
    ['has no data', 'db.age', null],
    ['has no description', 'json', null],
    ['has a damaged description', 'json', {}],
    ['was just pruned by another agent', 'json', new OffsiteError('notFound', '', '')],
    ['is in an archive storage class', 'json', new OffsiteError('archived', '', '')],
    ['was not tested', 'json', description(15, { testRestore: 'notRun' })],
    ['is from another incarnation', 'json', description(15, { incarnationId: 'previous' })],
    ['has another cluster ID', 'json', description(15, { clusterId: '2' })],
    ['is marked as wrong', 'defect', {}],
  ])('does not count a newer snapshot that %s', async (_, extension, object) => {
    expect(await prune({ [keyOf(15, extension)]: object })).toMatchObject({
      result: { names: [] },
      deleted: [],
    });
  });

  test('keeps the last snapshot before a zeroed value, and its log', async () => {
    expect(await prune({}, ['2026-01-01T00:00:10.500Z'])).toMatchObject({
      result: { names: [] },
      deleted: [],
    });
  });

  test.each([
    ['a description cannot be read', keyOf(15, 'json'), []],
    ['the snapshot cannot be deleted', keyOf(10, 'db.age'), [keyOf(10, 'json')]],
  ])('fails and keeps the log if %s', async (_, key, deleted) => {
    expect(await prune({ [key]: new OffsiteError('accessDenied', '', '') })).toMatchObject({
      result: { problem: { kind: 'accessDenied' } },
      deleted,
    });
  });
});
