/** Status checks that members commit writes, without changing any data. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { clusterForTest, expectExit, rotatingEtcdVersion, waitFor } from '../support/index.js';

test('status leaves the revision unchanged, and is degraded if a member serves reads but rejects writes', async (context) => {
  const cluster = await clusterForTest(context, { nodes: 1, version: rotatingEtcdVersion('3.5.30') });
  const node = cluster.node('etcd0');
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);
  expectExit(await cluster.etcdctl(['put', '/etcd-agent/write-probe'.padEnd(100, '-'), 'kept']), 0);
  const everything = async () => (await cluster.etcdctl(['get', '', '--prefix', '-w', 'json'])).stdout;
  const before = await everything();
  await cluster.must(['status']);
  expect(await everything()).toBe(before);

  // Earlier releases accepted such a limit. This one lets the member publish its attributes, and little else.
  await cluster.killEverything();
  const spec = join(node.stateDir, 'member-spec.json');
  writeFileSync(
    spec,
    readFileSync(spec, 'utf8').replace('"heartbeatInterval"', '"maxRequestBytes": 128, $&'),
  );
  await cluster.startAgents();
  await waitFor('a read', async () => (await cluster.coordinator(['health'])).code === 0, 60_000, 500);
  const status = await cluster.coordinator(['status']);
  expectExit(status, 3);
  expect(status.stdout).toMatch(/next: .*etcd\.maxRequestBytes/);
  expect(status.stdout).toMatch(/etcd0: writes fail: .*request is too large/);

  // The repair needs no lock, which would be a write too.
  const stored = join(cluster.stateDir, 'cluster.yaml');
  const good = readFileSync(stored, 'utf8');
  writeFileSync(stored, good.replace('etcd: {', '$& maxRequestBytes: 128,'));
  cluster.writeTopology(good.replace('etcd: {', '$& maxRequestBytes: 128, snapshotCount: 5000,'));
  expectExit(
    await cluster.coordinator(['apply', '-f', cluster.topologyFile, '--no-converge', '--dry-run']),
    0,
    'not tested in advance',
  );
  cluster.writeTopology(good.replace('etcd: {', '$& maxRequestBytes: 1572864,'));
  await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes']);
  await cluster.must(['status']);
});
