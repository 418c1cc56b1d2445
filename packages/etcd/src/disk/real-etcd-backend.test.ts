import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { checkDatabase } from '../integrity/check-database.js';
import { createTestCertificates, type TestCertificates } from '../real-etcd/certificates.js';
import { newMembers, RealEtcdMember, waitForHealthyMember } from '../real-etcd/cluster.js';
import { etcdBinary, freePorts, installedEtcdVersions } from '../real-etcd/processes.js';
import { readBackend } from './backend.js';
import { BoltFile, decodeBucket, type ReadAt } from './bolt.js';
import { BoltError } from './bolt-page.js';
import { crc32c } from './crc32c.js';

const root = mkdtempSync(join(tmpdir(), 'real-etcd-backend-'));
let certificates: TestCertificates;
beforeAll(() => {
  certificates = createTestCertificates(root);
});
afterAll(() => rmSync(root, { recursive: true, force: true }));

describe.each(installedEtcdVersions('3.3.25', '3.4.23', '3.5.16', '3.5.30', '3.6.18', '3.7.5'))(
  'the database of real etcd %s',
  (version) => {
    let bytes: Buffer;
    let path = '';
    let reported: Awaited<ReturnType<RealEtcdMember['admin']['status']>>;
    let member: RealEtcdMember;

    beforeAll(async () => {
      const dir = mkdtempSync(join(root, `${version}-`));
      const [settings] = newMembers(await freePorts(2), dir, certificates);
      member = await RealEtcdMember.start(version, settings!, certificates);
      await waitForHealthyMember(member.admin);
      for (let at = 0; at < 150; at++) await member.admin.put(`key/${at % 100}`, 'x'.repeat(at * 7));
      // Add a value larger than a page, and make the latest revision a deletion.
      await member.admin.put('large', 'y'.repeat(50_000));
      await member.admin.delete('key/3');
      path = join(settings!.dataDir, 'member', 'snap', 'db');
      await waitUntilFlushed(path, (await member.admin.status()).revision);
      reported = await member.admin.status();
      await member.kill();
      bytes = readFileSync(path);
    });
    afterAll(() => member.end());

    it('has the revision, raft index, members and cluster version that the member reported', async () => {
      const backend = await readBackend(readAtOf(bytes));
      expect(backend).toMatchObject({
        revision: reported.revision,
        clusterVersion: `${version.split('.').slice(0, 2).join('.')}.0`,
        alarms: [],
        members: [
          {
            id: reported.memberId,
            name: member.settings.name,
            peerURLs: member.settings.initialAdvertisePeerURLs,
            role: 'voter',
          },
        ],
      });
      expect(Number(backend.consistentIndex)).toBeGreaterThan(150);
      expect(Number(backend.consistentIndex)).toBeLessThanOrEqual(Number(reported.raftIndex));
      if (version.startsWith('3.5')) expect(backend.term).toBe(reported.raftTerm);
    });

    it('has the checksum that etcdutl or etcdctl reports', async () => {
      const copy = join(root, `${version}.db`);
      copyFileSync(path, copy);
      const { etcdctl, etcdutl } = etcdBinary(version);
      const status = execFileSync(etcdutl ?? etcdctl, ['snapshot', 'status', copy, '-w', 'json'], {
        env: { ETCDCTL_API: '3' },
        stdio: ['ignore', 'pipe', 'ignore'],
      });
      const { hash, revision, totalKey } = JSON.parse(String(status)) as Record<string, number>;
      const sum = await checksumBackend(readAtOf(bytes));
      expect(sum).toMatchObject({ hash, revision: String(revision) });
      // Since 3.6 this counts live keys, not entries: 100, plus the large key, minus the deleted key.
      expect(totalKey).toBe(version < '3.6' ? sum.totalKeys : 100);
    });

    it('with corrupt bytes never causes an endless loop or an error other than BoltError', async () => {
      for (let round = 0; round < 8; round++) {
        const damaged = Buffer.from(bytes);
        for (let at = 0; at < 200; at++)
          damaged[8192 + ((round * 7919 + at * 104_729) % 60_000)] = (round * 31 + at) & 255;
        for (const read of [readBackend, checksumBackend, checkDatabase]) {
          try {
            await read(readAtOf(damaged));
          } catch (error) {
            if (!(error instanceof BoltError)) throw error;
          }
        }
      }
    });
  },
);

/**
 * Waits until everything is flushed to the file. etcd commits and syncs every 100 ms, and the cluster version may be
 * set up to five seconds after startup.
 */
async function waitUntilFlushed(path: string, revision: string): Promise<void> {
  for (const end = performance.now() + 30_000; ;) {
    // A read that races with a write may be inconsistent.
    const found = await readBackend(readAtOf(readFileSync(path))).catch((error: unknown) => String(error));
    if (typeof found === 'object' && found.revision === revision && found.clusterVersion !== undefined)
      return;
    if (performance.now() > end) {
      throw new Error(
        `timed out waiting for the database to reach revision ${revision}: ${JSON.stringify(found)}`,
      );
    }
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

function readAtOf(bytes: Uint8Array): ReadAt {
  return async (offset, length) => bytes.subarray(offset, offset + length);
}

/** Computes what `etcdutl snapshot status` prints, which shows that the parser reads every entry. */
async function checksumBackend(readAt: ReadAt) {
  const file = await BoltFile.open(readAt);
  let hash = 0;
  let totalKeys = 0;
  let revision = 0n;
  for await (const bucket of file.entries(file.root)) {
    if (!bucket.isBucket) throw new BoltError('found a key that belongs to no bucket');
    hash = crc32c(bucket.key, hash);
    const isKeys = Buffer.from(bucket.key).toString() === 'key';
    for await (const { key, value } of file.entries(decodeBucket(bucket))) {
      hash = crc32c(value, crc32c(key, hash));
      totalKeys += 1;
      if (isKeys) revision = Buffer.from(key).readBigUInt64BE();
    }
  }
  return { hash, totalKeys, revision: String(revision) };
}
