import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { localDisk } from '../../base/local-disk.js';
import { certifiedCluster, testDirectory } from '../../testing/certified-cluster.js';
import {
  revokeVerification,
  type SavedSnapshotEntry,
  savedSnapshots,
  snapshotFileExists,
  tryUpdateSnapshotIndex,
  updateSnapshotIndex,
} from './saved-snapshots.js';

const at = '2026-01-01T00:00:00.000Z';
const entry = (file: string): SavedSnapshotEntry => ({
  file,
  at,
  node: 'n0',
  revision: '2',
  keys: 1,
  bytes: 4,
  sha256: 'a'.repeat(64),
  verified: null,
});

it("updates the index under this process's lock, and drops only the oldest entries", async () => {
  const { state } = await certifiedCluster();
  const entries = Array.from({ length: 501 }, (_, index) => entry(`${index}.db`));
  await state.whileLocked('test', () => updateSnapshotIndex(state, 'test', () => entries));
  expect(await savedSnapshots(state)).toEqual(entries.slice(1));
});

it('leaves the index alone while another process holds the lock', async () => {
  const { state } = await certifiedCluster();
  vi.spyOn(localDisk, 'lockHolder').mockResolvedValue({ pid: process.pid + 1, purpose: 'other' });
  expect(
    await state.whileLocked('other', () => tryUpdateSnapshotIndex(state, 'test', () => [entry('a.db')])),
  ).toContain('another coordinator');
  expect(await savedSnapshots(state)).toEqual([]);
});

it.each([
  ['data', true],
  ['dat', false],
])('a 4-byte snapshot that now contains "%s" counts as a backup: %s', async (text, exists) => {
  const file = join(testDirectory(), 'saved.db');
  writeFileSync(file, text);
  expect(await snapshotFileExists(entry(file))).toBe(exists);
});

it('a failed verification withdraws the earlier result of that file only', async () => {
  const { state } = await certifiedCluster();
  const content = {
    revision: '2',
    keys: 1,
    hash: 1,
    compactRevision: '-1',
    dbSizeBytes: 4,
    etcdMinor: '3.5',
    tookMs: 1,
  };
  const verified = { at, on: 'n0', content };
  await state.writeJson(
    ['a.db', 'b.db'].map((file) => ({ ...entry(file), verified })),
    'snapshots.json',
  );
  await revokeVerification(state, 'b.db');
  expect(await savedSnapshots(state)).toMatchObject([{ verified }, { verified: null }]);
});
