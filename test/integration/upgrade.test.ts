/**
 * etcd is upgraded externally, one member at a time, by replacing its binary. Snapshots from every stage can be
 * verified and restored, no downgrade is advised, and each etcd.conf matches its member's version.
 */
import { mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  describeOutcome,
  etcdVersions,
  expectExit,
  root,
  type TestCluster,
  type TestNode,
  testCluster,
  waitFor,
} from '../support/index.js';
import { requestV2 } from '../worlds/loopback/etcd-access.js';

const from = '3.4.23';
/** Only the versions that are installed. */
const path = (['3.5.30', '3.6.18', '3.7.5'] as const).filter((version) => etcdVersions.includes(version));

describe('a cluster bootstrapped with etcd 3.4', () => {
  let cluster: TestCluster;

  beforeAll(async () => {
    cluster = await testCluster({ version: from, nodes: 2 });
    for (const node of cluster.nodes) install(node, from);
    await cluster.prepare();
    expectExit(await cluster.bootstrap(), 0);
    return () => cluster.close();
  });

  test.each(path)('stays manageable through an external upgrade to etcd %s', async (version) => {
    const [first, ...others] = cluster.nodes as [TestNode, ...TestNode[]];
    await refusesToRestart(first, version);
    await upgrade(first, version);
    const midway = await cluster.coordinator(['check']);
    expect(midway.stderr).toMatch(/an etcd upgrade is in progress/);
    await verified(`midway-${version}.db`);
    for (const node of others) await upgrade(node, version);
    const outcome = await cluster.coordinator(['check']);
    expect(outcome.stdout + outcome.stderr, describeOutcome(outcome)).not.toMatch(
      /install etcd|etcd-version +fail/,
    );
    const file = await verified(`after-${version}.db`);
    const plan = await cluster.coordinator(['restore', file, '--dry-run']);
    expect(plan.code, describeOutcome(plan)).toBe(0);
    expect((cluster.record() as unknown as { etcdVersion: string }).etcdVersion).toBe(version);
    for (const node of cluster.nodes) {
      const conf = node.read('etc', 'etcd.conf')!;
      // Only etcd 3.4 needs pre-vote to be enabled explicitly.
      expect(conf).not.toContain('ETCD_PRE_VOTE');
      expect(conf.includes('ETCD_FEATURE_GATES'), conf).toBe(version >= '3.6');
    }
  });

  /** A restart would start the upgrade without its safety checks. */
  async function refusesToRestart(node: TestNode, version: string): Promise<void> {
    install(node, version);
    for (const command of [
      ['restart', node.name],
      ['quota', 'set', '3GiB'],
    ]) {
      const refused = await cluster.coordinator([...command, '--yes']);
      expect(refused.code, describeOutcome(refused)).toBe(6);
      expect(refused.stderr).toContain(`would restart with ${version}`);
      expect(refused.stderr).toMatch(/next: .* upgrade$/m);
    }
    const { stdout, stderr } = await cluster.coordinator(['status']);
    expect(stdout).toContain(`${node.name} has a pending restart: `);
    expect(stderr).toMatch(/next: .* upgrade$/m);
    expect(stderr).not.toContain('restart --pending');
  }

  async function verified(name: string): Promise<string> {
    const file = join(cluster.dir, name);
    const saved = await cluster.coordinator(['snapshot', 'save', file, '--verify']);
    expect(saved.code, describeOutcome(saved)).toBe(0);
    return file;
  }

  /** Replaces the binary and restarts etcd, as a package manager would. */
  async function upgrade(node: TestNode, version: string): Promise<void> {
    install(node, version);
    await node.killEtcd();
    await waitFor(`etcd ${version} to serve on ${node.name}`, async () => {
      const { stdout } = await cluster.etcdctl(['endpoint', 'status', '-w', 'json'], [node]);
      const health = await cluster.etcdctl(['endpoint', 'health'], [node]);
      return health.code === 0 && stdout.includes(`"version":"${version}"`);
    });
  }
});

const all = ['3.3.25', '3.4.23', '3.5.37', '3.6.18', '3.7.5'] as const;

test.skipIf(!all.every((version) => etcdVersions.includes(version)))(
  'upgrade uses the binaries that a package manager installed, even after v2 API use',
  async () => {
    const cluster = await testCluster({ version: all[0], nodes: 1 });
    onTestFinished(() => cluster.close());
    const node = cluster.nodes[0]!;
    install(node, all[0]);
    const text = readFileSync(cluster.topologyFile, 'utf8');
    cluster.writeTopology(text.replace('etcd: {', 'etcd: { snapshotCount: 1000,'));
    await cluster.prepare();
    expectExit(await cluster.bootstrap(), 0);
    expect(await requestV2(cluster, node, 'PUT', 'flannel')).toBe(201);
    expect(await requestV2(cluster, node, 'DELETE', 'flannel')).toBe(200);
    for (const version of all.slice(1)) {
      install(node, version);
      const outcome = await cluster.coordinator(
        ['upgrade', '--yes', '--snapshot', `${cluster.dir}/${version}.db`],
        { timeoutMs: 300_000 },
      );
      expect(outcome.code, describeOutcome(outcome)).toBe(0);
      expect((cluster.record() as unknown as { etcdVersion: string }).etcdVersion).toBe(version);
      // The v2 requests stay in the raft log until the upgrade to etcd 3.6, which would have to replay them.
      expect(outcome.stderr.includes('Truncate the raft logs')).toBe(version === '3.6.18');
    }
  },
);

/** Links etcd and its tools into the directory that agent.yaml names. */
function install(node: TestNode, version: string): void {
  const directory = join(node.dir, 'programs');
  mkdirSync(directory, { recursive: true });
  for (const name of ['etcd', 'etcdctl', 'etcdutl']) {
    rmSync(join(directory, name), { force: true });
    symlinkSync(join(root, '.cache', 'etcd', version, name), join(directory, name));
  }
  node.configure({ etcdBinary: join(directory, 'etcd') });
}
