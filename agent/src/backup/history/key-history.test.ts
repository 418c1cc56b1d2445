import { readdirSync } from 'node:fs';
import { parseEtcdVersion } from '@etcd-agent/etcd';
import { type Fault, historyIdOf, replayMinFreeBytes } from '@etcd-agent/protocol';
import { expect, test, vi } from 'vitest';
import { partialUploadPath } from '../../host/file-upload.js';
import * as workers from '../../host/worker-process.js';
import { Snapshots } from '../snapshots/snapshots.js';
import { BackupNode } from '../testing/backup-node.js';
import { createFile } from '../testing/data-files.js';
import { writeBaseMarker } from './base-snapshots.js';
import { KeyHistory } from './key-history.js';

const { signal } = new AbortController();

/** Every worker fails, after it has created its output file. */
async function setUp() {
  const node = new BackupNode();
  const snapshots = new Snapshots(node.host);
  const keyHistory = new KeyHistory(node.host, { spec: async () => node.spec } as never, snapshots);
  vi.spyOn(workers, 'runInWorker').mockImplementation(async (_, request) => {
    const { output } = (request as { job: { output?: string } }).job;
    if (output !== undefined) createFile(output);
    return { error: 'the worker failed' };
  });
  const base = node.addSnapshot();
  const replay = (more = {}) =>
    keyHistory.replays.keep(
      { sha256: base.sha256, target: { revision: 7, index: 0 }, reuse: false, requestId: 'request', ...more },
      signal,
    );
  return { node, keyHistory, store: await snapshots.store(), base, replay };
}

test("a replay needs the snapshot's own log position, a sound database and a suitable etcd", async () => {
  const { node, store, base, replay } = await setUp();
  const position = { history: historyIdOf(node.spec.cluster), index: 1, revision: 1 };
  await writeBaseMarker(store, { ...position, sha256: node.addSnapshot().sha256 }, node.files);
  await expect(replay()).rejects.toThrow('no longer on this host');
  await writeBaseMarker(store, { ...position, sha256: base.sha256 }, node.files);
  node.verdict = { kind: 'damaged', reason: 'page 3' };
  await expect(replay()).rejects.toThrow('page 3');
  node.tool.etcd.version = parseEtcdVersion('3.3.27')!;
  await expect(replay()).rejects.toMatchObject({ kind: 'refused' });
});

test('a failed replay or export deletes its temporary file, and keeps the snapshot', async () => {
  const { keyHistory, store, base, replay } = await setUp();
  createFile(partialUploadPath(store.uploadDir, 'abc'));
  await expect(replay({ uploaded: { sha256: 'abc' } })).rejects.toThrow('the worker failed');
  await expect(keyHistory.deletedObjects({} as never, signal)).rejects.toThrow('the worker failed');
  expect([await store.list(), readdirSync(store.uploadDir)]).toEqual([[base], []]);
});

test('at most three workers run at a time, and a failed one frees its slot', async () => {
  const { keyHistory } = await setUp();
  const run = () =>
    keyHistory.run('ranges', { logDir: '', bases: [] }, signal).catch((error: Fault) => error.kind);
  expect(await Promise.all([run(), run(), run(), run()])).toEqual(['failed', 'failed', 'failed', 'busy']);
  expect(await run()).toBe('failed');
});

test.each([true, false])(
  "a routine replay reserves space for etcd's database only on a shared disk (shared: %s)",
  async (isShared) => {
    const { node, keyHistory } = await setUp();
    node.changeSpec({ snapshots: { minFreeBytes: 7 } });
    Object.assign(keyHistory, { timeline: { position: { status: { dbSizeBytes: 1e9 } } } });
    const { stat } = node.files;
    if (!isShared)
      node.files.stat = async (path) => (path === node.dataDir ? ({ dev: -1 } as never) : stat(path));
    const options = await keyHistory.withScratch('replaying', 'low', async (each) => each);
    expect(options.reserveBytes).toBe(replayMinFreeBytes(1e9, 7, isShared));
    const ofCommand = await keyHistory.withScratch('replaying', 'normal', async (each) => each);
    expect(ofCommand.reserveBytes).toBe((isShared ? 128 : 16) * 1024 ** 2);
  },
);
