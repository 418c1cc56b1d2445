import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createSecureServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { EtcdAdmin } from './client/admin.js';
import { etcd3Transport, withEtcd3 } from './client/etcd3-client.js';
import { connectKeyClient } from './client/etcd3-keys.js';
import { openRpc } from './client/rpc.js';
import { type KeyClient, leaseMapKey } from './keys/key-client.js';
import { applicationKeyRanges, compareKeys, prefixRange } from './keys/key-range.js';
import { createTestCertificates } from './real-etcd/certificates.js';
import { callDeadlineMs as deadlineMs, type RealEtcdMember, startCluster } from './real-etcd/cluster.js';
import { installedEtcdVersions } from './real-etcd/processes.js';

const root = mkdtempSync(join(tmpdir(), 'real-etcd-keys-'));
const certificates = createTestCertificates(root);
afterAll(() => rmSync(root, { recursive: true, force: true }));

/** Binary keys. `a` followed by 0xff exercises the carry when computing the end of a prefix range. */
const binaryKeys = [
  '61',
  '61ff',
  '61ff00',
  '61ffff',
  '62',
  'ff',
  'ffff',
  '00',
  '0061',
  '2f657463642d6167656e742f78',
  '2f657463642d6167656e7430',
].map((hex) => Buffer.from(hex, 'hex'));

describe.each(installedEtcdVersions('3.3.25', '3.4.23', '3.5.16', '3.5.30', '3.6.18', '3.7.5'))(
  'the keys of real etcd %s',
  (version) => {
    let members: RealEtcdMember[] = [];
    let keys: KeyClient;
    let maintenance: EtcdAdmin;

    beforeAll(async () => {
      members = await startCluster(version, 1, join(root, version), certificates);
      const endpoint = members[0]!.settings.advertiseClientURLs[0]!;
      const connection = { endpoint, ...certificates.client, deadlineMs };
      keys = await connectKeyClient({ ...connection, responseBytesMax: 64 * 1024 });
      maintenance = members[0]!.admin;
    });
    afterAll(async () => {
      keys.close();
      await Promise.all(members.map((member) => member.end()));
    });

    const everything = prefixRange(Buffer.alloc(0));
    const pageOf = async (prefix: string) => {
      const page = await keys.page(prefixRange(Buffer.from(prefix, 'hex')), 100, '0');
      return page.keys.map(({ key }) => Buffer.from(key).toString('hex'));
    };

    it('can be counted, paged in order, read and deleted with binary keys and empty values', async () => {
      for (const key of binaryKeys)
        await put(members[0]!, key, key.length === 1 ? Buffer.alloc(0) : Buffer.of(0, 0xff));
      expect(await pageOf('')).toEqual([...binaryKeys].sort(compareKeys).map((key) => key.toString('hex')));
      expect(await pageOf('61')).toEqual(['61', '61ff', '61ff00', '61ffff']);
      expect(await pageOf('61ff')).toEqual(['61ff', '61ff00', '61ffff']);
      expect(await pageOf('ff')).toEqual(['ff', 'ffff']);
      const { count, revision } = await keys.count(everything, '0');
      expect(count).toBe(binaryKeys.length);
      const first = await keys.page(everything, 2, revision);
      expect({ keys: first.keys.length, count: first.count }).toEqual({ keys: 2, count: binaryKeys.length });
      expect(first.keys[0]).toMatchObject({ version: '1', lease: '0' });
      expect([...(await keys.read(Buffer.of(0xff)))!.value]).toEqual([]);
      expect([...(await keys.read(Buffer.of(0xff, 0xff)))!.value]).toEqual([0, 0xff]);
      expect(await keys.read(Buffer.of(0x63))).toBeUndefined();
      expect(await keys.deleteRange(prefixRange(Buffer.of(0x61, 0xff)))).toMatchObject({ deleted: 3 });
      expect(await pageOf('61')).toEqual(['61']);
      for (const range of applicationKeyRanges([everything])) await keys.deleteRange(range);
      expect(await pageOf('')).toEqual(['2f657463642d6167656e742f78']);
      // All keys still exist at the earlier revision.
      expect((await keys.count(everything, revision)).count).toBe(binaryKeys.length);
    });

    it('have their lease reported, either in the range response or by listing the leases', async () => {
      const rpc = openRpc(
        { endpoint: keys.endpoint, ...certificates.client, deadlineMs },
        await etcd3Transport(),
      );
      const { ID } = await withEtcd3(rpc, ({ lease }) => lease.leaseGrant({ TTL: 600 }));
      await withEtcd3(rpc, ({ kv }) => kv.put({ key: Buffer.from('leased'), lease: ID }));
      await withEtcd3(rpc, ({ kv }) => kv.put({ key: Buffer.from('leaseless') }));
      rpc.close();
      const { keys: found } = await keys.page(prefixRange(Buffer.from('lease')), 10, '0');
      const leasesByKey = await keys.leases();
      const reported = found.map(({ key, lease }) => [
        Buffer.from(key).toString(),
        leasesByKey.get(leaseMapKey(key)) ?? lease,
      ]);
      expect(reported).toEqual([
        ['leased', BigInt(ID).toString(16)],
        ['leaseless', '0'],
      ]);
      await keys.deleteRange(prefixRange(Buffer.from('lease')));
    });

    it('are unchanged by a padded ping, which adds no raft entry', async () => {
      const { raftIndex } = await maintenance.status();
      await keys.ping(128 * 1024);
      expect(await maintenance.status()).toMatchObject({ raftIndex });
    });

    it('fail with tooLarge if a page exceeds the response size limit', async () => {
      const long = Buffer.alloc(40 * 1024, 'k');
      for (const tail of ['1', '2'])
        await put(members[0]!, Buffer.concat([long, Buffer.from(tail)]), Buffer.alloc(0));
      const range = prefixRange(long);
      await expect(keys.page(range, 2, '0')).rejects.toMatchObject({ kind: 'tooLarge' });
      expect((await keys.page(range, 1, '0')).keys).toHaveLength(1);
      await keys.deleteRange(range);
    });

    it('have their old revisions reclaimed by compaction and defragmentation', async () => {
      for (let at = 0; at < 40; at += 1)
        await put(members[0]!, Buffer.from('big'), Buffer.alloc(256 * 1024, at));
      const before = await maintenance.status();
      const { revision } = await keys.count(everything, '0');
      await expect(maintenance.compact(String(Number(revision) + 1), deadlineMs)).rejects.toMatchObject({
        kind: 'futureRevision',
      });
      await maintenance.compact(revision, deadlineMs);
      await expect(maintenance.compact(revision, deadlineMs)).rejects.toMatchObject({ kind: 'compacted' });
      await expect(keys.count(everything, '1')).rejects.toMatchObject({ kind: 'compacted' });
      // Allow extra time: this rewrites the whole database and syncs it to disk.
      await maintenance.defragment(60_000);
      const after = await maintenance.status();
      expect(before.dbSizeBytes).toBeGreaterThan(8 * 1024 * 1024);
      expect(after.dbSizeBytes).toBeLessThan(before.dbSizeBytes / 4);
      if (version.startsWith('3.3.')) expect(after.dbSizeInUseBytes).toBeUndefined();
      else expect(after.dbSizeInUseBytes).toBeLessThanOrEqual(after.dbSizeBytes);
    });
  },
);

it('the key client lets a distant member send a megabyte per round trip', async () => {
  const { certFile, keyFile } = certificates.server;
  const server = createSecureServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) });
  let windowBytes = 0;
  server.on('stream', (stream: ServerHttp2Stream) => {
    const { remoteSettings, state } = stream.session!;
    windowBytes = Math.min(remoteSettings.initialWindowSize!, state.remoteWindowSize!);
    stream.respond({ 'content-type': 'application/grpc', 'grpc-status': '12' }, { endStream: true });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const endpoint = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = await connectKeyClient({
    endpoint,
    ...certificates.client,
    deadlineMs,
    responseBytesMax: 1e6,
  });
  onTestFinished(() => {
    client.close();
    server.close();
  });
  // The first request may precede the window update.
  for (let call = 0; call < 2; call += 1) await expect(client.ping(0)).rejects.toThrow('UNIMPLEMENTED');
  expect(windowBytes).toBeGreaterThan(1e6);
});

/** Writes binary data, which the admin client does not support. */
async function put({ settings }: RealEtcdMember, key: Buffer, value: Buffer): Promise<void> {
  const { Etcd3 } = (await import('etcd3')).default;
  const { ca, cert, key: privateKey } = certificates.client;
  const credentials = {
    rootCertificate: Buffer.from(ca),
    certChain: Buffer.from(cert),
    privateKey: Buffer.from(privateKey),
  };
  const client = new Etcd3({ hosts: settings.advertiseClientURLs[0]!, credentials });
  try {
    await client.put(key).value(value).exec();
  } finally {
    client.close();
  }
}
