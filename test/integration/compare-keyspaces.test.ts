/** The comparison that large databases and snapshots use, between real etcd servers of different versions. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compareKeyspaces, connectEtcd, type EtcdAdmin } from '@etcd-agent/etcd';
import { openReconnectingGrpc } from '@etcd-agent/platform';
import { expect, onTestFinished, test } from 'vitest';
import { BareEtcd, bareTlsFiles } from '../support/bare-etcd.js';
import { waitFor } from '../support/wait.js';

const versions = ['3.3.25', '3.4.23', '3.5.30', '3.6.18', '3.7.5'] as const;
const deadlineMs = 60_000;

async function startServers(): Promise<EtcdAdmin[]> {
  const dir = mkdtempSync(join(tmpdir(), 'compare-keyspaces-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  const tls = await bareTlsFiles(dir);
  return Promise.all(
    versions.map(async (version) => {
      const etcd = await BareEtcd.create(version, dir, version, tls);
      onTestFinished(() => etcd.kill().finally(() => etcd.admin.close()));
      etcd.start([{ name: etcd.name, peerURLs: [etcd.peerURL] }], 'new', {
        ETCD_MAX_REQUEST_BYTES: '8000000',
      });
      await waitFor(`etcd ${version}`, () => etcd.admin.linearizableRead().catch(() => false), deadlineMs);
      const client = await connectEtcd(
        { endpoint: etcd.clientURL, ...tls, deadlineMs },
        openReconnectingGrpc,
      );
      onTestFinished(() => client.close());
      return client;
    }),
  );
}

test('only a changed value counts as a difference, despite mixed versions, a 5 MB value and a compaction', async () => {
  const servers = await startServers();
  const onAll = (act: (server: EtcdAdmin, at: number) => Promise<unknown>) => Promise.all(servers.map(act));
  for (let at = 100; at < 160; at++) await onAll((server) => server.put(`key${at}`, 'v'.repeat(at % 7)));
  await onAll((server) => server.put('key130', 'v'.repeat(5_000_000)));
  await onAll((server) => server.delete('key140'));
  expect(await compareKeyspaces(servers)).toEqual([0, 0, 0, 0, 0]);

  await onAll((server, at) => server.put('key159', at === 2 ? 'Value' : 'value'));
  let compaction: Promise<unknown> | undefined;
  const overtaken = servers.map(
    (server): EtcdAdmin => ({
      ...server,
      async records(...query) {
        compaction ??= onAll(async (each) => {
          await each.put('key150', 'new');
          await each.compact((await each.status()).revision, deadlineMs);
        });
        await compaction;
        return server.records(...query);
      },
    }),
  );
  expect(await compareKeyspaces(overtaken)).toEqual([0, 0, 2, 0, 0]);
});
