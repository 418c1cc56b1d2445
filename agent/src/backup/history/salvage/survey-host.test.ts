import { randomUUID } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { boltFile, encodeMessage, zeroedRecordId, zeroedValueDigest } from '@etcd-agent/etcd';
import { expect, onTestFinished, test } from 'vitest';
import { surveyHost } from './survey-host.js';

/** The first two records of member a1 in cluster c1. */
const walHeader = Buffer.from('BgAAAAAAAIIIBBAAGgAAABAAAAAAAAAACAEQibe2lgMaBgihARDBAQ==', 'base64');
const id = (hex: string) => hex.padStart(16, '0');

const storedKey = `${id('2')}5f${id('0')}`;
const zeros = Buffer.alloc(9_000);

function createDataDir(hasWal: boolean): string {
  const dataDir = mkdtempSync(join(tmpdir(), 'survey-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const snapDir = join(dataDir, 'member', 'snap');
  mkdirSync(snapDir, { recursive: true });
  const buckets = new Map(['key', 'meta', 'members'].map((name) => [name, new Map()]));
  buckets.get('members')!.set('a1', Buffer.from('{}'));
  buckets.get('meta')!.set('consistent_index', Buffer.from(id('5'), 'hex'));
  buckets
    .get('key')!
    .set(Buffer.from(storedKey, 'hex').toString('latin1'), encodeMessage('/key', 2n, 2n, 1n, zeros));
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

function survey(hasWal: boolean, cluster: string, member: string, confirmedZeros: string[] = []) {
  const dataDir = createDataDir(hasWal);
  return surveyHost({
    owner: 'etcd0',
    history: `${randomUUID()}-${id(cluster)}`,
    logDir: join(dataDir, 'absent'),
    memberIds: [id(member)],
    withDatabases: true,
    dataDir,
    isRecorded: true,
    applied: undefined,
    confirmedZeros,
    quarantines: [{ path: createDataDir(hasWal), warnings: [] }],
  });
}

test('a database with a block of zeros has a warning, unless the agent has confirmed the value', async () => {
  const warnings = async (...confirmed: string[]) =>
    (await survey(true, 'c1', 'a1', confirmed)).current.databases[0]?.warnings;
  expect(await warnings()).toEqual(['the value of /key at revision 2 has a block of zeros']);
  expect(
    await warnings(zeroedRecordId({ revision: 2, key: '/key', storedKey, digest: zeroedValueDigest(zeros) })),
  ).toEqual([]);
});

test.each([
  ["this cluster's WAL on another disk", 'used', true, 'c1', 'a2'],
  ["another cluster's WAL", 'ignored', true, 'c2', 'a1'],
  ['no WAL and a known member', 'used', false, 'c1', 'a1'],
  ['no WAL and only unknown members', 'ignored', false, 'c1', 'a2'],
])('a current or quarantined directory with %s is %s', async (_, outcome, hasWal, cluster, member) => {
  const { current, quarantined, problems } = await survey(hasWal, cluster, member);
  const expected =
    outcome === 'used'
      ? { logs: hasWal ? [{ kind: 'wal' }] : [], databases: [{ owner: 'etcd0' }], knownIndex: 100 }
      : { logs: [], databases: [], knownIndex: 0 };
  expect([current, ...quarantined]).toMatchObject([expected, expected]);
  expect(problems).toHaveLength(outcome === 'used' ? 0 : 2);
});
