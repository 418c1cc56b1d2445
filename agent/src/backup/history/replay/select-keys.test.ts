import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { boltFile, decodeLatin1, encodeMessage, scanStoredChanges } from '@etcd-agent/etcd';
import { withFileReader } from '@etcd-agent/platform';
import type { KeySelection } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { FakeNode, readFile, writeFile } from '../../../member/testing/fake-node.js';
import { copySelectedKeys, keepSelectedKeys } from './select-keys.js';

const prefix = Buffer.from('/r/').toString('base64');
const early = '/r/pods/shop/early';
const late = '/r/pods/web/late';
const live = '/r/pods/web/live';

function revisionBytes(revision: number): Buffer {
  const bytes = Buffer.alloc(17);
  bytes.writeUInt32BE(revision, 4);
  return bytes;
}

/** The database is compacted at revision 3. Revisions 4 and 5 are deletes. */
function writeDatabase(value = ''): string {
  const records = new Map<string, Uint8Array>();
  for (const [at, key] of [early, late, '/other', early, late, live].entries()) {
    const tombstone = at === 3 || at === 4 ? 't' : '';
    records.set(
      revisionBytes(at + 1).toString('latin1') + tombstone,
      encodeMessage(key, undefined, undefined, undefined, value),
    );
  }
  const meta = new Map<string, Uint8Array>();
  for (const name of ['finishedCompactRev', 'scheduledCompactRev']) meta.set(name, revisionBytes(3));
  const path = join(new FakeNode().root, 'db');
  writeFile(
    path,
    boltFile(new Map([['key', records]]).set('meta', meta), { pageBytes: 4096, perPage: 64, inlineMax: 0 }),
  );
  return path;
}

test.each<[string, KeySelection, string[]]>([
  ['a prefix', { prefix }, [early, late, live]],
  ['deletes after a revision', { prefix, deletedAfter: 4 }, [late]],
  ['deletes since the compaction', { prefix, deletedAfter: 3 }, [early, late]],
  ['the whole prefix if the deletes may be compacted', { prefix, deletedAfter: 2 }, [early, late, live]],
  ['a namespace', { prefix, objectsOf: { root: '/r/', kind: 'namespace', name: 'web' } }, [live]],
])('the database is replaced with a private copy that covers %s', async (_, selection, expected) => {
  const path = writeDatabase();
  await keepSelectedKeys(path, selection);
  const keys = new Set<string>();
  await withFileReader(path, (readAt) =>
    scanStoredChanges(readAt, Number.MAX_SAFE_INTEGER, async ({ key }) => {
      keys.add(decodeLatin1(key));
      return true;
    }),
  );
  expect([...keys].sort()).toEqual(expected);
  expect(statSync(path).mode & 0o777).toBe(0o600);
  expect(existsSync(`${path}.part`)).toBe(false);
});

test('the database is not replaced if the copy fails', async () => {
  const path = writeDatabase();
  writeFile(path, 'damaged');
  await expect(keepSelectedKeys(path, { prefix })).rejects.toThrow();
  expect(readFile(path)).toBe('damaged');
});

test('an existing output file is not overwritten', async () => {
  const path = writeDatabase();
  writeFile(`${path}.copy`, 'existing');
  await expect(copySelectedKeys(path, `${path}.copy`, { prefix })).rejects.toThrow('EEXIST');
  expect(readFile(`${path}.copy`)).toBe('existing');
});

test('a terminating Kubernetes object counts as deleted', async () => {
  const metadata = { name: 'live', uid: '1', deletionTimestamp: '2026-01-01T00:00:00Z' };
  const path = writeDatabase(JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata }));
  await keepSelectedKeys(path, { prefix, deletedAfter: 5 });
  expect([early, late, live].filter((key) => readFileSync(path).includes(key))).toEqual([live]);
});
