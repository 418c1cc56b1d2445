import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { archiveMinFreeBytes, historyIdOf } from '@etcd-agent/protocol';
import { expect, test, vi } from 'vitest';
import { Snapshots } from '../snapshots/snapshots.js';
import { BackupNode } from '../testing/backup-node.js';
import { createFile } from '../testing/data-files.js';
import { Archiver } from './archiver.js';

async function setUp(forkIndex?: number) {
  const node = new BackupNode({ snapshots: { continuous: true, minFreeBytes: 0 } });
  const snapshots = new Snapshots(node.host);
  const history = historyIdOf(node.spec.cluster);
  const segment = createFile(join((await snapshots.store()).logDir, history, 'segment'));
  const timeline = {
    position: { history, status: { version: '3.5.30', dbSizeBytes: 1e9 } },
    async poll() {},
    async forget() {},
  };
  const worker = { isRunning: false, rounds: 0, floorBytes: 0, onRound() {} };
  const healer = { lastAssessment: () => ({ spec: node.spec }), events: { record() {} } };
  const archiver = new Archiver(node.host, healer as never, snapshots, timeline as never, () => {
    worker.isRunning = true;
    return {
      async request({ floorBytes }) {
        worker.floorBytes = floorBytes;
        worker.onRound();
        await node.files.exists(segment);
        worker.rounds += 1;
        return { forkIndex } as never;
      },
      kill() {
        worker.isRunning = false;
      },
    };
  });
  return { node, archiver, snapshots, timeline, worker, segment };
}

test('segments are changed only after the current round, with the worker stopped', async () => {
  const { archiver, worker, segment } = await setUp();
  const duringChange = new Promise((resolve) => {
    worker.onRound = () => void archiver.whileStopped(async () => resolve({ ...worker }));
  });
  await archiver.flush();
  expect(await duringChange).toMatchObject({ isRunning: false, rounds: 1 });
  await archiver.flush();
  expect(existsSync(segment)).toBe(true);
});

test('a forked archive is moved aside, but only after its samples have been discarded', async () => {
  const { node, archiver, timeline, worker, segment } = await setUp(7);
  vi.spyOn(timeline, 'forget').mockRejectedValueOnce(new Error('I/O error'));
  await archiver.flush();
  expect(existsSync(segment)).toBe(true);
  await archiver.flush();
  expect(node.listFiles()).toEqual([expect.stringMatching(/\.forked-\d+\/segment$/)]);
  expect(worker.isRunning).toBe(false);
});

test("the archive leaves etcd's disk reserve free, except while a snapshot task has borrowed it", async () => {
  const { node, archiver, snapshots, worker } = await setUp();
  node.changeSpec({ snapshots: { continuous: true, minFreeBytes: 500 } });
  await archiver.flush();
  expect(worker.floorBytes).toBe(archiveMinFreeBytes(1e9, 500, false));
  await snapshots.withWorkDirectory('replaying', { bytes: 0 }, () => archiver.flush());
  expect(worker.floorBytes).toBe(archiveMinFreeBytes(1e9, 500, true));
});
