/** `coordinator upgrade` installs new etcd versions from a file, one member at a time, while clients write. */
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  type Archive,
  describeOutcome,
  etcdArchive,
  etcdBinaries,
  etcdVersions,
  expectExit,
  type TestCluster,
  tarOf,
  waitFor,
} from '../support/index.js';
import { requestV2 } from '../worlds/loopback/etcd-access.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

/** Only the upgrade paths whose etcd versions are all installed. */
const paths = (
  [
    ['3.5.37', '3.6.18', '3.7.5'],
    ['3.3.25', '3.4.23', '3.5.37'],
  ] as const
).filter((path) => path.every((version) => etcdVersions.includes(version)));

describe.each(paths)('a cluster with etcd %s', (...path) => {
  let world: HealingWorld;
  let cluster: TestCluster;
  let text: string;

  beforeAll(async () => {
    world = await HealingWorld.start({
      version: path[0],
      nodes: 3,
      arrange: (made) => {
        for (const node of made.nodes) node.configure({ etcdBinary: 'auto' });
        text = readFileSync(made.topologyFile, 'utf8');
        made.writeTopology(withFile(etcdArchive(made.dir, path[0])));
      },
    });
    cluster = world.cluster;
    return () => world.close();
  });

  function withFile({ file, sha256 }: Archive): string {
    return text.replace('etcd: {', `etcd: { install: { from: file, file: "${file}", sha256: "${sha256}" },`);
  }

  const upgrade = (...more: string[]) =>
    cluster.coordinator(['upgrade', '--yes', ...more], { timeoutMs: 300_000 });

  async function versions(): Promise<(string | undefined)[]> {
    return Promise.all(world.nodes.map(async (node) => (await world.status(node))?.version));
  }

  test('refuses an upgrade that skips a minor version', async () => {
    cluster.writeTopology(withFile(etcdArchive(cluster.dir, path[2])));
    await cluster.must(['apply', '-f', cluster.topologyFile]);
    const refused = await upgrade();
    expect(refused.code, describeOutcome(refused)).toBe(6);
    expect(refused.stderr).toMatch(/etcd0: cannot skip .* from etcd 3\.\d\.\d+ to 3\.\d first/);
    expect(await versions()).toEqual([path[0], path[0], path[0]]);
  });

  test.skipIf(path[1] < '3.6')(
    'rolls back the first member if it fails to start with the new version',
    async () => {
      cluster.writeTopology(withFile(brokenArchive(path[1])));
      await cluster.must(['apply', '-f', cluster.topologyFile]);
      await world.round(async () => {
        const outcome = await upgrade('--snapshot', `${cluster.dir}/broken.db`);
        expect(outcome.code, describeOutcome(outcome)).toBe(3);
        expect(outcome.stderr).toMatch(/etcd\d failed after the change and was rolled back/);
      });
      expect(await versions()).toEqual([path[0], path[0], path[0]]);
    },
  );

  /** Passes the rehearsal on an empty data directory, but exits on a real member: it expects other WAL file names. */
  function brokenArchive(version: (typeof path)[number]): Archive {
    const directory = join(cluster.dir, 'broken');
    mkdirSync(directory);
    const { etcd, etcdctl } = etcdBinaries(version);
    const program = readFileSync(etcd);
    const [name, other] = ['%016x-%016x.wal', '%016x_%016x.wal'];
    for (let at = program.indexOf(name); at >= 0; at = program.indexOf(name, at)) program.write(other, at);
    writeFileSync(join(directory, 'etcd'), program, { mode: 0o755 });
    copyFileSync(etcdctl, join(directory, 'etcdctl'));
    copyFileSync(join(dirname(etcd), 'etcdutl'), join(directory, 'etcdutl'));
    return tarOf(join(cluster.dir, 'broken.tar.gz'), cluster.dir, 'broken');
  }

  test.skipIf(path[0] >= '3.4')('refuses an upgrade while the v2 store has keys', async () => {
    const ask = (method: 'PUT' | 'DELETE', path: string) => requestV2(cluster, world.nodes[0]!, method, path);
    expect(await ask('PUT', 'flannel/config')).toBe(201);
    cluster.writeTopology(withFile(etcdArchive(cluster.dir, path[1])));
    await cluster.must(['apply', '-f', cluster.topologyFile]);
    for (const path of ['flannel/config', 'flannel?dir=true']) {
      // The v2 directory remains after its last key is deleted, and etcd 3.6 would not start with it.
      const refused = await upgrade();
      expect(refused.code, describeOutcome(refused)).toBe(6);
      expect(refused.stderr).toContain('etcd0: found 1 key in the etcd v2 API, which 3.4 does not serve');
      expect(await ask('DELETE', path)).toBe(200);
    }
  });

  test('rolls back a half-finished upgrade', async () => {
    await interruptChangeTo(path[1], path[0]);
    await changeVersionTo(path[0]);
  });

  test.each(path.slice(1))('upgrades to etcd %s without losing a write', changeVersionTo);

  test.skipIf(path[2] >= '3.6')('refuses a downgrade to a minor version before 3.5', async () => {
    cluster.writeTopology(withFile(etcdArchive(cluster.dir, path[1])));
    await cluster.must(['apply', '-f', cluster.topologyFile]);
    const refused = await upgrade();
    expect(refused.code, describeOutcome(refused)).toBe(6);
    expect(refused.stderr).toContain(`cannot downgrade from etcd ${path[2]} to ${path[1].slice(0, 3)}`);
  });

  // Each downgrade starts from the next higher version.
  for (const [at, version] of [path[1], path[0]].entries()) {
    test.runIf(path[2] >= '3.6')(`reverses a half-finished downgrade to etcd ${version}`, async () => {
      const previous = path[2 - at]!;
      await interruptChangeTo(version, previous);
      await changeVersionTo(previous);
    });

    test.skipIf(path[2] < '3.6')(`downgrades to etcd ${version} without losing a write`, () =>
      changeVersionTo(version),
    );
  }

  /** Kills `upgrade` after the first member has restarted. */
  async function interruptChangeTo(version: (typeof path)[number], from: string): Promise<void> {
    cluster.writeTopology(withFile(etcdArchive(cluster.dir, version)));
    await cluster.must(['apply', '-f', cluster.topologyFile]);
    const snapshot = `${cluster.dir}/half-way-${version}-${Date.now()}.db`;
    const killed = cluster.startCoordinator(['upgrade', '--yes', '--snapshot', snapshot]);
    await waitFor('the first restart', () => /Restart etcd\d: done/.test(killed.stderr()), 180_000, 5);
    killed.kill('SIGKILL');
    await killed.ended;
    expect(new Set(await versions())).toEqual(new Set([version, from]));
  }

  async function changeVersionTo(version: (typeof path)[number]): Promise<void> {
    cluster.writeTopology(withFile(etcdArchive(cluster.dir, version)));
    await cluster.must(['apply', '-f', cluster.topologyFile]);
    const snapshot = `${cluster.dir}/before-${version}-${Date.now()}.db`;
    await world.roundWithoutOutage(async () => {
      const outcome = await upgrade('--snapshot', snapshot);
      expect(outcome.code, describeOutcome(outcome)).toBe(0);
    });
    expect(await versions()).toEqual([version, version, version]);
    expect(existsSync(snapshot), readdirSync(cluster.dir).join()).toBe(true);
    expect((cluster.record() as unknown as { etcdVersion: string }).etcdVersion).toBe(version);
    const again = await upgrade();
    expectExit(again, 0);
    expect(again.stdout).toContain(`all members run etcd ${version}`);
  }
});
