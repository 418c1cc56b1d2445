/** Restores and replays across etcd versions, including the rollback to 3.4 in docs/guides/upgrade.md. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  clusterForTest,
  describeOutcome,
  type EtcdVersion,
  etcdArchive,
  expectExit,
  foreignSnapshot,
  rotatingEtcdVersion,
  type TestCluster,
} from '../support/index.js';
import { ManualPage } from '../support/manual/page.js';
import { needs } from '../tools/needs.js';
import {
  bootstrapWithArchiving,
  continuousBackupYaml,
  etcdctl,
  listRecoveryWindows,
  putKey,
  runSuggestedUndo,
  valuesWithPrefix,
  waitForRecoveryWindows,
} from '../worlds/history/archived-cluster.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { RestoreWorld } from '../worlds/loopback/restore-world.js';

const older = '3.4.23';
const newer = '3.5.30';
const confirmed = ['--yes', '--confirm', 'test'];

test('restoring a pre-upgrade snapshot returns to the older etcd version in the topology, and restore undo returns to the newer one', async ({
  onTestFinished,
}) => {
  const topologies = new Map<EtcdVersion, string>();
  const arrange = (created: TestCluster) => {
    for (const node of created.nodes) node.configure({ etcdBinary: 'auto' });
    for (const version of [older, newer] as const) {
      const { file, sha256 } = etcdArchive(created.dir, version);
      const install = `etcd: { install: { from: file, file: "${file}", sha256: "${sha256}" },`;
      topologies.set(version, readFileSync(created.topologyFile, 'utf8').replace('etcd: {', install));
    }
    created.writeTopology(topologies.get(older)!);
  };
  const world = await HealingWorld.start({ version: older, nodes: 1, arrange });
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
  await run(['apply', '-f', cluster.topologyFile, '--no-converge']);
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
});

test('a foreign etcd 3.4 snapshot is restored with a warning and without its NOSPACE alarm', async (context) => {
  const world = await RestoreWorld.start(rotatingEtcdVersion('3.5.30'), { nodes: 1 });
  context.onTestFinished(() => world.healing.close());
  const keys = { 'foreign/a': 'of 3.4', 'foreign/b': 'too' };
  const file = await foreignSnapshot('3.4.23', world.cluster.dir, keys, { full: true });
  const outcome = await world.restoreOf(file);
  expect(outcome.code, describeOutcome(outcome)).toBe(0);
  expect(outcome.stderr).toMatch(/warning: the snapshot is from another cluster/);
  await world.settled();
  expect(await world.keys()).toBe('foreign/a\nof 3.4\nforeign/b\ntoo\n');
  await world.put('after/a', 'is taken');
});

test.runIf(needs('etcd 3.5.37', 'etcd 3.6.18'))('a replay continues across an upgrade', async (context) => {
  const cluster = await clusterForTest(context, { version: '3.5.37', nodes: 1 });
  const install = (version: '3.5.37' | '3.6.18') => {
    const { file, sha256 } = etcdArchive(cluster.dir, version);
    return `install: { from: file, file: ${file}, sha256: "${sha256}" },`;
  };
  cluster.nodes[0]!.configure({ etcdBinary: 'auto' });
  await bootstrapWithArchiving(cluster, install('3.5.37'));
  const [window] = await listRecoveryWindows(cluster);
  await putKey(cluster, '/app/old', 'old');
  cluster.writeTopology(
    cluster.topologyText().replace('etcd: {', `etcd: { ${install('3.6.18')}`) + continuousBackupYaml,
  );
  await cluster.must(['apply', '-f', cluster.topologyFile, ...confirmed], { cwd: cluster.dir });
  const revision = await putKey(cluster, '/app/new', 'new');
  await waitForRecoveryWindows(cluster, await putKey(cluster, '/app/new', 'too late'));
  expectExit(
    await cluster.coordinator(['restore', window!.snapshot, '--until', String(revision), ...confirmed]),
    0,
    'etcd 3.6.18',
  );
  expect(await valuesWithPrefix(cluster, '/app/')).toEqual(['new', 'old']);
});

test.runIf(needs('etcd 3.3.25'))(
  'etcd 3.3 refuses snapshots.continuous, but can undo a delete from its own history',
  async (context) => {
    const cluster = await clusterForTest(context, { version: '3.3.25', nodes: 1 });
    const apply = (snapshots: string) => {
      cluster.writeTopology(cluster.topologyText() + snapshots);
      return cluster.coordinator(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes']);
    };
    await cluster.prepare();
    await apply(continuousBackupYaml);
    const refused = await cluster.bootstrap();
    expectExit(refused, 6);
    expect(refused.stdout + refused.stderr).toContain('supports etcd 3.4 to 3.7, not 3.3.25');
    await apply('');
    expectExit(await cluster.bootstrap(), 0);
    expectExit(await apply(continuousBackupYaml), 6, 'not 3.3.25');
    await putKey(cluster, '/app/a');
    await etcdctl(cluster, 'del', '/app/a');
    expectExit(await runSuggestedUndo(await cluster.must(['data', 'log', '/app/'])), 0);
    expect(await valuesWithPrefix(cluster, '/app/')).toHaveLength(1);
  },
);

function documentedCommands(values: Readonly<Record<string, string>>): string[][] {
  const steps = new ManualPage('docs/guides/upgrade.md').steps('back-to-34-or-33');
  return steps.flatMap(({ commands }) =>
    commands.map((line) =>
      line
        .split(' ')
        .slice(1)
        .map((word) => values[word] ?? word),
    ),
  );
}
