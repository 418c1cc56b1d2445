import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { createTestCertificates } from '../real-etcd/certificates.js';
import { clusterToken, startCluster, waitForHealthyMember } from '../real-etcd/cluster.js';
import { etcdBinary, sampledEtcdVersions } from '../real-etcd/processes.js';
import { withOverlay } from './append-entries.js';
import { editSnapshot } from './edit-snapshot.js';

const root = mkdtempSync(join(tmpdir(), 'real-etcd-edit-'));
const certificates = createTestCertificates(root);
for (const [name, text] of Object.entries(certificates.client))
  writeFileSync(join(root, `ctl-${name}`), text);
afterAll(() => rmSync(root, { recursive: true, force: true }));

it.each(sampledEtcdVersions('3.3.25', '3.4.23', '3.5.30', '3.6.18', '3.7.5'))(
  'an edited snapshot has the same history as the equivalent transaction on etcd %s',
  async (version) => {
    const dir = mkdtempSync(join(root, version));
    const member = (await startCluster(version, 1, dir, certificates))[0]!;
    onTestFinished(() => member.end());
    const { admin, settings } = member;
    const { etcdctl, etcdutl = etcdctl } = etcdBinary(version);
    const env = {
      ETCDCTL_API: '3',
      ETCDCTL_ENDPOINTS: admin.endpoint,
      ETCDCTL_CACERT: join(root, 'ctl-ca'),
      ETCDCTL_CERT: join(root, 'ctl-cert'),
      ETCDCTL_KEY: join(root, 'ctl-key'),
      ETCDCTL_DIAL_TIMEOUT: '30s',
      ETCDCTL_COMMAND_TIMEOUT: '30s',
    };
    const run = (binary: string, args: string[], input = '') =>
      execFileSync(binary, args, { env, input, stdio: 'pipe' });
    const path = join(dir, 'snapshot.db');
    const large = 'v'.repeat(10_000);

    // The keys are first stored inline, then in a tree, and then in a compacted tree with free pages.
    for (const [round, fillers] of [0, 150, 20].entries()) {
      for (let at = 0; at < fillers; at++) await admin.put(`filler/${at}`, 'x'.repeat(at * 20));
      for (const key of ['updated', 'updated', 'deleted', 'recreated']) await admin.put(key, 'old');
      await admin.delete('recreated');
      if (round === 2) run(etcdctl, ['compact', '--physical', (await admin.status()).revision]);
      run(etcdctl, ['snapshot', 'save', path]);
      run(etcdctl, ['txn'], `\ndel deleted\ndel missing\nput updated ${large}\nput recreated new\n\n\n`);
      await admin.put('updated', 'later');
      const expected = await admin.hashKV('0');

      const original = readFileSync(path);
      const readAt = async (offset: number, length: number) => original.subarray(offset, offset + length);
      const edited = await editSnapshot(readAt, [
        { kind: 'delete', key: Buffer.from('deleted') },
        { kind: 'delete', key: Buffer.from('missing') },
        { kind: 'put', key: Buffer.from('updated'), value: Buffer.from(large) },
        { kind: 'put', key: Buffer.from('recreated'), value: Buffer.from('new') },
      ]);
      const pieces = [];
      for (let at = 0; at < edited.bytes; at += 1_001)
        pieces.push(await withOverlay(readAt, edited)(at, 1_001));
      writeFileSync(path, Buffer.concat(pieces));
      expect(createHash('sha256').update(readFileSync(path)).digest('hex')).toBe(edited.sha256);

      await member.kill();
      rmSync(settings.dataDir, { recursive: true });
      const [peerURL] = settings.initialAdvertisePeerURLs;
      // This runs bbolt's own integrity check.
      run(etcdutl, ['snapshot', 'status', path]);
      run(etcdutl, [
        ...['snapshot', 'restore', path, `--data-dir=${settings.dataDir}`, `--name=${settings.name}`],
        `--initial-cluster=${settings.name}=${peerURL}`,
        `--initial-advertise-peer-urls=${peerURL}`,
        `--initial-cluster-token=${clusterToken}`,
      ]);
      member.restart();
      await waitForHealthyMember(admin);
      await admin.put('updated', 'later');
      expect(await admin.hashKV('0'), `round ${round}`).toEqual(expected);
    }
  },
  180_000,
);
