import { readdirSync } from 'node:fs';
import { Fault } from '@etcd-agent/protocol';
import { expect, test, vi } from 'vitest';
import * as certificates from '../../certificates/client-certificate.js';
import { BackupNode, testedContent } from '../testing/backup-node.js';
import { createFile, databaseBytes, snapshotBytes } from '../testing/data-files.js';
import * as comparison from './compare-snapshot.js';
import { SnapshotStore } from './snapshot-store.js';
import { Snapshots } from './snapshots.js';
import * as streaming from './stream-snapshot.js';
import { TestInterruptedError, takeScheduledSnapshot } from './take-scheduled-snapshot.js';
import * as testing from './test-restore.js';

function setUp({ bytes = snapshotBytes(), isOutvoted = false } = {}) {
  const node = new BackupNode();
  const store = new SnapshotStore(node.files, node.host.paths.snapshotsDir);
  node.addSnapshot({ name: 'good.snapshot.db' });
  node.addSnapshot({ name: 'untested.snapshot.db', verified: null });
  node.nowMs += 1_000;
  vi.spyOn(certificates, 'clientCredentials').mockResolvedValue({ ca: '', cert: '', key: '' });
  vi.spyOn(streaming, 'streamSnapshot').mockImplementation(async (_, part) => void createFile(part, bytes));
  vi.spyOn(comparison, 'compareSnapshot').mockResolvedValue(
    (isOutvoted ? { kind: 'wrong', reason: 'outvoted' } : undefined) as never,
  );
  vi.spyOn(testing, 'testRestore').mockImplementation(async (_, { inspect }) => {
    await inspect?.({} as never);
    return testedContent;
  });
  const take = (signal?: AbortSignal) =>
    takeScheduledSnapshot(node.host, store, new Snapshots(node.host).work, {
      spec: node.spec,
      priority: 'low',
      cluster: {} as never,
      signal,
    });
  const stored = async () =>
    (await store.listWithMarks()).map(({ snapshot: { name, verified }, mark }) => {
      const state = mark?.kind ?? (verified ? 'verified' : 'unverified');
      return name.startsWith('prod') ? `new, ${state}` : name.split('.')[0];
    });
  return { node, store, take, stored };
}

test('a new snapshot replaces only the untested one', async () => {
  const { node, store, take, stored } = setUp();
  await store.markDefective(node.addSnapshot({ name: 'marked.snapshot.db' }), {
    kind: 'wrong',
    reason: 'outvoted',
  });
  node.addSnapshot({ name: 'received.snapshot.db', origin: 'received', verified: null });
  node.nowMs += 1_000;
  await take();
  expect(await stored()).toEqual(['good', 'marked', 'received', 'new, verified']);
});

test.each([
  ['has no checksum', databaseBytes()],
  ['is not a database', Buffer.alloc(512)],
])('a snapshot that %s is discarded, and replaces nothing', async (_, bytes) => {
  const { store, take, stored } = setUp({ bytes });
  await expect(take()).rejects.toMatchObject({ kind: 'failed' });
  expect([await stored(), readdirSync(store.uploadDir)]).toEqual([['good', 'untested'], []]);
});

test('a snapshot of a damaged database is kept with a mark, and replaces nothing', async () => {
  const { node, take, stored } = setUp();
  node.verdict = { kind: 'damaged', reason: 'page 3' };
  await take();
  expect(await stored()).toEqual(['good', 'untested', 'new, damaged']);
});

test('a snapshot that the other members outvote is kept with a mark', async () => {
  const { take, stored } = setUp({ isOutvoted: true });
  await take();
  expect(await stored()).toContain('new, wrong');
});

test.each([
  ['deleted if etcd rejects it', new Fault('refused', 'bad data'), false],
  ['kept if its test fails because of the host', new Fault('failed', 'disk full'), true],
  ['kept after an unexpected error', new Error('killed'), true],
])('a snapshot is %s', async (_, error, isKept) => {
  const { take, stored } = setUp();
  vi.mocked(testing.testRestore).mockRejectedValue(error);
  await expect(take()).rejects.toThrow(error.message);
  expect((await stored()).includes('new, unverified')).toBe(isKept);
});

test('a snapshot that is interrupted before its test is still saved', async () => {
  const { take, stored } = setUp();
  await expect(take(AbortSignal.abort())).rejects.toBeInstanceOf(TestInterruptedError);
  expect(await stored()).toEqual(['good', 'new, unverified']);
});
