import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { generateAgeIdentity } from './age/identity.js';
import {
  deleteSnapshot,
  downloadSnapshot,
  listSnapshots,
  markSnapshotDefective,
  uploadSnapshot,
} from './snapshots.js';
import { memoryBucket } from './testing/memory-bucket.js';

const name = '20260101T000000Z-rev7-a';
const key = `prod/snapshots/${name}`;

async function setUp(content = 'secrets') {
  const directory = mkdtempSync(join(tmpdir(), 'offsite-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'snapshot');
  const copy = join(directory, 'copy');
  writeFileSync(file, content);
  const { identity, recipient } = await generateAgeIdentity();
  const { bucket, objects } = memoryBucket();
  const description = {
    cluster: 'prod',
    node: 'a',
    takenAt: '2026-01-01T00:00:00.000Z',
    revision: 7,
    etcdVersion: '3.5.30',
    sizeBytes: 7,
    sha256: createHash('sha256').update('secrets').digest('hex'),
    testRestore: 'passed' as const,
    recipients: [recipient],
  };
  const upload = () => uploadSnapshot(bucket, { file, description });
  const download = () => downloadSnapshot(bucket, 'prod', name, [identity], copy);
  return { objects, copy, upload, download };
}

test('a snapshot is stored encrypted, and is downloaded only into a new private file', async () => {
  const { objects, copy, upload, download } = await setUp();
  await upload();
  expect(objects.get(`${key}.db.age`)?.includes('secrets')).toBe(false);
  await download();
  await expect(download()).rejects.toMatchObject({ code: 'EEXIST' });
  expect(readFileSync(copy, 'utf8')).toBe('secrets');
  expect(statSync(copy).mode & 0o777).toBe(0o600);
});

test.each(['Secrets', 'secret', 'secrets!'])(
  'a file that has changed to "%s" is not uploaded',
  async (content) => {
    const { objects, upload } = await setUp(content);
    await expect(upload()).rejects.toMatchObject({ kind: 'invalidFile' });
    expect(objects.size).toBe(0);
  },
);

test.each([
  ['checksum', { sha256: '0'.repeat(64) }],
  ['size', { sizeBytes: 8 }],
  ['revision', { revision: 8 }],
  ['format', { format: 2 }],
])('a download leaves no file if the description has another %s', async (_, change) => {
  const { objects, copy, upload, download } = await setUp();
  const { description } = await upload();
  objects.set(`${key}.json`, Buffer.from(JSON.stringify({ ...description, ...change })));
  await expect(download()).rejects.toMatchObject({ kind: 'damagedObject' });
  expect(existsSync(copy)).toBe(false);
});

test('an interrupted deletion leaves an incomplete snapshot with its mark, and a retry removes only that snapshot', async () => {
  const { bucket, objects, failures } = memoryBucket();
  const others = ['prod/snapshots/20260102T000000Z-rev8-a.json', 'prod/snapshots/notes.json'];
  for (const each of [`${key}.db.age`, `${key}.json`, ...others]) objects.set(each, Buffer.of(1));
  const states = async () =>
    (await listSnapshots(bucket, 'prod')).map(({ complete, defective }) => ({ complete, defective }));
  expect(await states()).toEqual([{ complete: false }, { complete: true }]);
  await markSnapshotDefective(bucket, 'prod', name, 'outvoted');
  failures.set(`${key}.db.age`, 'timeout');
  await expect(deleteSnapshot(bucket, 'prod', name, true)).rejects.toMatchObject({ kind: 'timeout' });
  expect(await states()).toEqual([{ complete: false }, { complete: false, defective: true }]);
  failures.clear();
  await deleteSnapshot(bucket, 'prod', name, true);
  expect([...objects.keys()]).toEqual(others);
});

test('a download fails and leaves no file if the complete file cannot be synced', async () => {
  const { copy, upload, download } = await setUp();
  await upload();
  const handle = await open(import.meta.filename);
  await handle.close();
  const sync = vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'sync').mockImplementation(async () => {
    throw new Error(`cannot sync ${statSync(copy).size} bytes`);
  });
  onTestFinished(() => sync.mockRestore());
  await expect(download()).rejects.toThrow('cannot sync 7 bytes');
  expect(existsSync(copy)).toBe(false);
});
