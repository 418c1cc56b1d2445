/** The key history of a database that is large enough for its shortcuts. The tests run in order. */

import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { PeakMemory } from '../bench/support/peak-memory.js';
import { rotatingEtcdVersion } from '../support/etcd-binaries.js';
import { sleep, type TestCluster, testCluster, waitFor } from '../support/index.js';
import {
  continuousBackupYaml,
  etcdctl,
  putKey,
  runSuggestedUndo,
  waitForRecoveryWindows,
  waitForTestReplays,
} from '../worlds/history/archived-cluster.js';
import { eventLines } from '../worlds/loopback/agent-record.js';
import { withEtcdAdmin } from '../worlds/loopback/etcd-access.js';

let cluster: TestCluster;
const values = Array.from({ length: 30 }, () => randomBytes(50_000).toString('hex'));
const write = (count: number, entryAt: (at: number) => [string, string]) =>
  withEtcdAdmin(cluster, cluster.nodes[0]!, async (etcd) => {
    for (let at = 0; at < count; at += 1) await etcd.put(...entryAt(at));
  });
const compact = async () => cluster.etcdctl(['compact', String(await putKey(cluster, '/later'))]);

beforeAll(async () => {
  cluster = await testCluster({
    nodes: 1,
    version: rotatingEtcdVersion('3.4.23', '3.5.37', '3.6.18', '3.7.5'),
  });
  await cluster.prepare();
  await cluster.must(['bootstrap', '--yes']);
  await write(3, (at) => [`/old/${at}`, 'oldest']);
  await write(160, (at) => [`/app/other/${at}`, 'x'.repeat(1e6)]);
  await write(values.length, (at) => [`/app/${10 + at}`, values[at]!]);
  cluster.writeTopology(
    cluster.topologyText(undefined, '{ hang: 5s, hangUptime: 5s }') + continuousBackupYaml,
  );
  await cluster.must(['apply', '-f', cluster.topologyFile, '--yes']);
  await waitForTestReplays(cluster);
  return () => cluster.close();
});

test('data log shows a recent delete without reading an uncompacted history to its start', async () => {
  // Within 5 s of a delete, the search continues in case it is the end of a larger one.
  await sleep(8_000);
  const { revision } = (await etcdctl(cluster, 'del', '--prefix', '/old/')).header;
  const list = async (...options: string[]) =>
    JSON.parse((await cluster.must(['data', 'log', '/old/', '-o', 'json', ...options])).stdout);
  const deleted = { operation: 'delete', keys: 3 };
  const created = [0, 1, 2].map((at) => ({ operation: 'create', key: `/old/${at}` }));
  expect(await list()).toMatchObject({ changes: [deleted], more: true });
  expect(await list('--until', String(revision))).toMatchObject({
    changes: [...created, deleted],
    more: false,
  });
  expect(await list('--since', '1h')).toMatchObject({ changes: [...created, deleted], more: false });

  const log = await cluster.must(['data', 'log', '/old/']);
  expect(log.stderr).toContain(`data log /old/ --until ${revision - 1}`);
  expect((await runSuggestedUndo(log)).stdout).toContain('3 keys restored');
});

test('data log shows a recent delete without a replay, and its undo downloads only those keys', async () => {
  const lease = /lease (\w+)/.exec((await cluster.etcdctl(['lease', 'grant', '3600'])).stdout)![1]!;
  await etcdctl(cluster, 'put', '/app/4-leased', '1', `--lease=${lease}`);
  await compact();
  await sleep(8_000);
  await waitForRecoveryWindows(cluster);
  await etcdctl(cluster, 'del', '/app/', '/app/5');
  const listed = await cluster.must(['data', 'log', '/app/', '-o', 'json']);
  expect(JSON.parse(listed.stdout).changes).toMatchObject([{ operation: 'delete', keys: 31, leased: 1 }]);
  const log = await cluster.must(['data', 'log', '/app/']);
  expect(log.stderr).not.toContain('Read the archive');

  await compact();
  expect((await runSuggestedUndo(log)).stderr).toMatch(/Download [23](\.\d+)? MiB/);
  const { stdout } = await cluster.etcdctl(['get', '/app/', '/app/5', '--print-value-only']);
  expect(stdout.trim() === values.join('\n')).toBe(true);
});

test("the temporary etcd's memory does not grow with 500 MB of replayed writes", async () => {
  for (let round = 0; round < 5; round += 1) {
    await write(500, (at) => ['/large', String(at).padEnd(200_000)]);
    await compact();
    await waitForRecoveryWindows(cluster, await putKey(cluster, '/later'));
  }
  const memory = new PeakMemory();
  await cluster
    .must(['data', 'restore', '/large', '--from', 'latest', '--until', 'end', '--dry-run'])
    .finally(() => memory.stop());
  expect(memory.peaks['temporary etcd']).toBeLessThan(400);
});

test('the agent waits for an etcd that works for longer than the hang timeout before it responds', async () => {
  const node = cluster.nodes[0]!;
  const etcdBinary = join(cluster.dir, 'slow-etcd');
  const load = `[ -z "$ETCD_NAME" ] || until [ -e ${cluster.dir}/loaded ]; do :; done`;
  writeFileSync(etcdBinary, `#!/bin/sh\n${load}\nexec ${cluster.binaries.etcd} "$@"`, { mode: 0o755 });
  await cluster.killEverything();
  const before = eventLines(node).length;
  node.configure({ etcdBinary });
  await node.startAgent();
  const isExcused = () =>
    eventLines(node)
      .slice(before)
      .some((line) => line.includes('loading or compacting'));
  await waitFor('the agent to report the progress', isExcused, 120_000);
  const pid = node.etcdPid();
  writeFileSync(join(cluster.dir, 'loaded'), '');
  await waitFor(
    'etcd to serve',
    async () => (await cluster.coordinator(['health'])).code === 0,
    120_000,
    1_000,
  );
  expect(node.etcdPid()).toBe(pid);
});
