import { utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { testDirectory } from '../../../testing/certified-cluster.js';
import type { SnapshotFile } from '../../backup/snapshots/snapshot-file.js';
import * as snapshotFileModule from '../../backup/snapshots/snapshot-file.js';
import { SnapshotKeyReader } from './snapshot-key-reader.js';

afterEach(() => vi.restoreAllMocks());

async function openReader(seal: string) {
  const path = join(testDirectory(), 'saved.db');
  writeFileSync(path, 'data');
  utimesSync(path, 1, 1);
  vi.spyOn(snapshotFileModule, 'checkSnapshotFile').mockResolvedValue({
    path,
    bytes: 4,
    seal,
  } as SnapshotFile);
  const reader = await SnapshotKeyReader.open(path);
  onTestFinished(() => reader.close());
  return { reader, path };
}

it('refuses a snapshot without a checksum', async () => {
  await expect(openReader('none')).rejects.toThrow('not a valid snapshot');
});

it.each([
  ['modification time', 'DATA', 2],
  ['size', 'more data', 1],
])('detects a change in the %s of a verified file', async (_, text, seconds) => {
  const { reader, path } = await openReader('good');
  reader.requireUnchanged();
  writeFileSync(path, text);
  utimesSync(path, seconds, seconds);
  expect(() => reader.requireUnchanged()).toThrow('not a valid snapshot');
});
