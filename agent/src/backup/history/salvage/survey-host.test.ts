import { randomUUID } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { boltFile } from '@etcd-agent/etcd';
import { expect, onTestFinished, test } from 'vitest';
import { surveyHost } from './survey-host.js';

/** The first two records of member a1 in cluster c1. */
const walHeader = Buffer.from('BgAAAAAAAIIIBBAAGgAAABAAAAAAAAAACAEQibe2lgMaBgihARDBAQ==', 'base64');
const id = (hex: string) => hex.padStart(16, '0');

function createDataDir(hasWal: boolean): string {
  const dataDir = mkdtempSync(join(tmpdir(), 'survey-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const snapDir = join(dataDir, 'member', 'snap');
  mkdirSync(snapDir, { recursive: true });
  const buckets = new Map(['key', 'meta', 'members'].map((name) => [name, new Map()]));
  buckets.get('members')!.set('a1', Buffer.from('{}'));
  writeFileSync(join(snapDir, 'db'), boltFile(buckets, { pageBytes: 4096, perPage: 64, inlineMax: 0 }));
  writeFileSync(join(snapDir, `${id('2')}-${id('64')}.snap`), '');
  const walDir = join(dataDir, 'other-disk');
  symlinkSync(walDir, join(dataDir, 'member', 'wal'));
  if (hasWal) {
    mkdirSync(walDir);
    writeFileSync(join(walDir, `${id('0')}-${id('0')}.wal`), walHeader);
  }
  return dataDir;
}

test.each([
  ["this cluster's WAL on another disk", 'used', true, 'c1', 'a2'],
  ["another cluster's WAL", 'ignored', true, 'c2', 'a1'],
  ['no WAL and a known member', 'used', false, 'c1', 'a1'],
  ['no WAL and only unknown members', 'ignored', false, 'c1', 'a2'],
])('a current or quarantined directory with %s is %s', async (_, outcome, hasWal, cluster, member) => {
  const dataDir = createDataDir(hasWal);
  const { current, quarantined, problems } = await surveyHost({
    owner: 'etcd0',
    history: `${randomUUID()}-${id(cluster)}`,
    logDir: join(dataDir, 'absent'),
    memberIds: [id(member)],
    withDatabases: true,
    dataDir,
    isRecorded: true,
    applied: undefined,
    quarantines: [{ path: createDataDir(hasWal), warnings: [] }],
  });
  const expected =
    outcome === 'used'
      ? { logs: hasWal ? [{ kind: 'wal' }] : [], databases: [{ owner: 'etcd0' }], knownIndex: 100 }
      : { logs: [], databases: [], knownIndex: 0 };
  expect([current, ...quarantined]).toMatchObject([expected, expected]);
  expect(problems).toHaveLength(outcome === 'used' ? 0 : 2);
});
