import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { MemberStatus } from './client/admin.js';
import { isWalSegment } from './disk/wal.js';
import { isWalBehind, type WalTail, WalTailReader } from './disk/wal-tail.js';
import { createTestCertificates, type TestCertificates } from './real-etcd/certificates.js';
import { newMembers, RealEtcdMember, waitForHealthyMember } from './real-etcd/cluster.js';
import { freePorts, sampledEtcdVersions } from './real-etcd/processes.js';

const root = mkdtempSync(join(tmpdir(), 'real-etcd-wal-'));
let certificates: TestCertificates;
beforeAll(() => {
  certificates = createTestCertificates(root);
});
afterAll(() => rmSync(root, { recursive: true, force: true }));

describe.each(sampledEtcdVersions('3.3.25', '3.4.23', '3.5.16', '3.5.30', '3.6.18', '3.7.5'))(
  'the WAL of real etcd %s',
  (text) => {
    let member: RealEtcdMember;
    let path = '';
    beforeAll(async () => {
      member = await startSingleMember(text);
      path = join(member.settings.dataDir, 'member', 'wal');
    });
    afterAll(() => member.end());

    it('reaches the raft position that the member reported before each kill', async () => {
      for (let round = 0; round < 2; round++) {
        const status = await write(member, 30);
        await member.kill();
        const tail = readWal(path);
        expect(tail).toMatchObject({ kind: 'position', torn: false });
        expectReaches(tail, status);
        member.restart();
        await waitForHealthyMember(member.admin);
      }
    });

    it('is reported as corrupt if etcd rejects it, and as torn if etcd truncates it', async () => {
      const status = await write(member, 20);
      await member.kill();
      const [segment] = segmentsOf(path) as [string];
      const intact = readFileSync(segment);
      // The value of the last write is longer than a sector.
      const end = intact.lastIndexOf('xxx') + 2;

      const flipped = Buffer.from(intact);
      flipped[end - 300]! ^= 0x10;
      writeFileSync(segment, flipped);
      expect(readWal(path).kind).toBe('corrupt');
      member.restart();
      expect(await member.process.exit(20_000)).not.toBe(0);

      // Simulate a torn write whose last sector never reached the disk.
      const torn = Buffer.from(intact);
      torn.fill(0, Math.floor(end / 512) * 512);
      writeFileSync(segment, torn);
      const tail = readWal(path);
      expect(tail).toMatchObject({ kind: 'position', torn: true });
      if (tail.kind === 'position') {
        expect(isWalBehind(tail, { term: status.raftTerm, index: status.raftIndex })).toBe(true);
        member.restart();
        await waitForHealthyMember(member.admin);
        // etcd resumed from the position before the torn write and appended a few entries in a new term.
        const after = await member.admin.status();
        expect(Number(after.raftIndex)).toBeGreaterThanOrEqual(Number(tail.lastIndex));
        expect(Number(after.raftIndex)).toBeLessThan(Number(tail.lastIndex) + 5);
      }
    });
  },
);

describe('a multi-segment WAL of real etcd 3.5.30', () => {
  it('is read from the last two segments, even right after a segment rollover', async () => {
    const member = await startSingleMember('3.5.30');
    try {
      const path = join(member.settings.dataDir, 'member', 'wal');
      const value = 'v'.repeat(900 * 1024);
      for (let writes = 0; segmentsOf(path).length < 2; writes++) {
        expect(writes, 'writes until etcd starts a new segment').toBeLessThan(90);
        await member.admin.put('large', value);
      }
      const status = await member.admin.status();
      await member.kill();
      const started = process.cpuUsage();
      const tail = readWal(path);
      expect(process.cpuUsage(started).user).toBeLessThan(5_000_000);
      expect(tail).toMatchObject({ kind: 'position', torn: false });
      expectReaches(tail, status);
    } finally {
      await member.end();
    }
  });
});

/** Starts a single-member cluster with enough capacity to fill a WAL segment. */
async function startSingleMember(version: string): Promise<RealEtcdMember> {
  const dir = mkdtempSync(join(root, `${version}-`));
  const [settings] = newMembers(await freePorts(2), dir, certificates);
  const member = await RealEtcdMember.start(
    version,
    { ...settings!, quotaBackendBytes: 256 * 1024 * 1024 },
    certificates,
  );
  await waitForHealthyMember(member.admin);
  return member;
}

async function write(member: RealEtcdMember, count: number): Promise<MemberStatus> {
  for (let at = 0; at < count; at++) await member.admin.put(`key${at}`, 'x'.repeat(37 * (at + 1)));
  return member.admin.status();
}

function expectReaches(tail: WalTail, status: MemberStatus): void {
  if (tail.kind !== 'position') expect.unreachable(tail.kind);
  expect(isWalBehind(tail, { term: status.raftTerm, index: status.raftIndex })).toBe(false);
  // On an idle single member, only etcd's internal entries can follow the reported index.
  expect(tail.term).toBe(status.raftTerm);
  expect(tail.lastTerm).toBe(status.raftTerm);
  expect(Number(tail.lastIndex) - Number(status.raftIndex)).toBeLessThan(3);
  expect(Number(tail.commit)).toBeLessThanOrEqual(Number(tail.lastIndex));
}

function segmentsOf(path: string): string[] {
  return readdirSync(path)
    .filter(isWalSegment)
    .sort()
    .map((name) => join(path, name));
}

function readWal(path: string): WalTail {
  const reader = new WalTailReader();
  segmentsOf(path)
    .slice(-2)
    .forEach((segment, at) => {
      if (at > 0) reader.nextSegment();
      const bytes = readFileSync(segment);
      for (let from = 0; from < bytes.length; from += chunkBytes) {
        reader.feed(bytes.subarray(from, from + chunkBytes));
      }
    });
  return reader.end();
}

const chunkBytes = 1024 * 1024;
