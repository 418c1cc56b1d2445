/** Rolling back from etcd 3.5 to 3.4 with the commands in docs/guides/upgrade.md. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type EtcdVersion, etcdArchive, expectExit, type TestCluster } from '../support/index.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

const [older, newer] = ['3.4.23', '3.5.30'] as const;
const confirmed = ['--yes', '--confirm', 'test'];

test('restoring a pre-upgrade snapshot returns to the older etcd version in the topology, and restore undo returns to the newer one', async ({
  onTestFinished,
}) => {
  const topologies = new Map<EtcdVersion, string>();
  const arrange = (made: TestCluster) => {
    for (const node of made.nodes) node.configure({ etcdBinary: 'auto' });
    for (const version of [older, newer]) {
      const { file, sha256 } = etcdArchive(made.dir, version);
      const install = `etcd: { install: { from: file, file: "${file}", sha256: "${sha256}" },`;
      topologies.set(version, readFileSync(made.topologyFile, 'utf8').replace('etcd: {', install));
    }
    made.writeTopology(topologies.get(older)!);
  };
  const world = await HealingWorld.start({ version: older, arrange });
  onTestFinished(() => world.close());
  const { cluster, nodes } = world;
  const run = (args: readonly string[]) => cluster.must(args, { timeoutMs: 300_000 });
  const expectCluster = async (version: string, value: string) => {
    await world.waitUntilHealthy(60_000);
    for (const node of nodes) expect((await world.status(node))?.version).toBe(version);
    expect((await cluster.etcdctl(['get', 'key', '--print-value-only'])).stdout.trim()).toBe(value);
    expect(cluster.record()).toMatchObject({ etcdVersion: version });
  };
  const before = join(cluster.dir, 'before.db');
  expectExit(await cluster.etcdctl(['put', 'key', 'before']), 0);
  cluster.writeTopology(topologies.get(newer)!);
  await run(['apply', '-f', cluster.topologyFile]);
  await run(['upgrade', '--yes', '--snapshot', before]);
  expectExit(await cluster.etcdctl(['put', 'key', 'after']), 0);

  cluster.writeTopology(topologies.get(older)!);
  const [apply, dryRun, restore] = documentedCommands({ 'cluster.yaml': cluster.topologyFile, FILE: before });
  await run(apply!);
  const { stdout: plan } = await run(dryRun!);
  expect(plan).toContain(`the cluster will run etcd ${older}`);
  expect(plan).toContain('the snapshot is from this cluster');
  await expectCluster(newer, 'after');

  const killed = cluster.startCoordinator([...restore!, ...confirmed], { timeoutMs: 300_000 });
  killed.onLine((line) => {
    if (line.startsWith('Switch to etcd')) killed.kill('SIGKILL');
  });
  expect((await killed.ended).signal, killed.stderr()).toBe('SIGKILL');
  await run(['restore', '--resume']);
  await expectCluster(older, 'before');
  await run(['status']);

  // The older etcd cannot open the previous data, so the undo cannot pause Patroni.
  const lease = (await cluster.etcdctl(['lease', 'grant', '3600'])).stdout.split(' ')[1];
  await cluster.etcdctl(['put', '/service/db/members/a', '{"conn_url":"","api_url":""}', `--lease=${lease}`]);
  expectExit(await cluster.coordinator(['restore', 'undo', ...confirmed]), 6, 'patronictl pause --wait db');
  const undone = await run(['restore', 'undo', '--exact', ...confirmed]);
  expect(undone.stderr).toContain('cannot compare the leased keys');
  await expectCluster(newer, 'after');
}, 600_000);

function documentedCommands(values: Readonly<Record<string, string>>): string[][] {
  const page = readFileSync(new URL('../../docs/guides/upgrade.md', import.meta.url), 'utf8');
  const section = page.split(/^#+ /m).find((text) => text.startsWith('Back to 3.4 or 3.3'))!;
  return [...section.matchAll(/^ {4}coordinator (.+)$/gm)].map((line) =>
    line[1]!.split(' ').map((word) => values[word] ?? word),
  );
}
