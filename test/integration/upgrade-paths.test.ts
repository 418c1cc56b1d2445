/** Less common upgrade paths: external upgrades, packages, reversals and downgrades. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  describeOutcome,
  type EtcdVersion,
  expectExit,
  type TestCluster,
  type TestNode,
  testCluster,
  waitFor,
} from '../support/index.js';
import { findProblem } from '../support/problems.js';
import { rotatingVersion } from '../support/rotation.js';
import { needs } from '../tools/needs.js';
import { requestV2 } from '../worlds/loopback/etcd-access.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';
import { installBinaries, UpgradeWorld } from '../worlds/loopback/upgrades.js';

const [from, to] = rotatingVersion([
  ['3.4.23', '3.5.30'],
  ['3.5.30', '3.6.18'],
  ['3.6.18', '3.7.5'],
] as const);

describe.runIf(needs(`etcd ${from}`, `etcd ${to}`))(`a cluster bootstrapped with etcd ${from}`, () => {
  let cluster: TestCluster;

  beforeAll(async () => {
    cluster = await testCluster({ version: from, nodes: 2 });
    for (const node of cluster.nodes) installBinaries(node, from);
    await cluster.prepare();
    expectExit(await cluster.bootstrap(), 0);
    return () => cluster.close();
  });

  test.each([to])('stays manageable through an external upgrade to etcd %s', async (version) => {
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
    expect(cluster.record()).toMatchObject({ etcdVersion: version });
    for (const node of cluster.nodes) {
      const conf = node.read('etc', 'etcd.conf')!;
      // Only etcd 3.4 needs pre-vote to be enabled explicitly.
      expect(conf).not.toContain('ETCD_PRE_VOTE');
      expect(conf.includes('ETCD_FEATURE_GATES'), conf).toBe(version >= '3.6');
    }
  });

  /** A restart would start the upgrade without its safety checks. */
  async function refusesToRestart(node: TestNode, version: EtcdVersion): Promise<void> {
    installBinaries(node, version);
    for (const command of [
      ['restart', node.name],
      ['quota', 'set', '3GiB'],
    ]) {
      const refused = await cluster.coordinator([...command, '--yes']);
      expect(refused.code, describeOutcome(refused)).toBe(6);
      expect(refused.stderr).toContain(`would restart with ${version}`);
      expect(refused.stderr).toMatch(/next: .* upgrade$/m);
    }
    const status = await cluster.coordinator(['status', '-o', 'json']);
    expect(findProblem(status, 'restartPending')).toMatchObject({
      nodes: [node.name],
      action: { command: expect.stringMatching(/ upgrade$/) },
    });
    expect(status.stdout).not.toContain('restart --pending');
  }

  async function verified(name: string): Promise<string> {
    const file = join(cluster.dir, name);
    const saved = await cluster.coordinator(['snapshot', 'save', file, '--verify']);
    expect(saved.code, describeOutcome(saved)).toBe(0);
    return file;
  }

  /** Replaces the binary and restarts etcd, as a package manager would. */
  async function upgrade(node: TestNode, version: EtcdVersion): Promise<void> {
    installBinaries(node, version);
    await node.killEtcd();
    await waitFor(
      `etcd ${version} to serve on ${node.name}`,
      async () => {
        const { stdout } = await cluster.etcdctl(['endpoint', 'status', '-w', 'json'], [node]);
        const health = await cluster.etcdctl(['endpoint', 'health'], [node]);
        return health.code === 0 && stdout.includes(`"version":"${version}"`);
      },
      120_000,
      500,
    );
  }
});

const all = ['3.3.25', '3.4.23', '3.5.37', '3.6.18', '3.7.5'] as const;

test.runIf(needs(...all.map((version) => `etcd ${version}` as const)))(
  'upgrade uses the binaries that a package manager installed, once the v2 store is empty',
  async () => {
    const cluster = await testCluster({ version: all[0], nodes: 1 });
    onTestFinished(() => cluster.close());
    const node = cluster.nodes[0]!;
    installBinaries(node, all[0]);
    const text = readFileSync(cluster.topologyFile, 'utf8');
    cluster.writeTopology(text.replace('etcd: {', 'etcd: { snapshotCount: 1000,'));
    await cluster.prepare();
    expectExit(await cluster.bootstrap(), 0);
    expect(await requestV2(cluster, node, 'PUT', 'flannel/config')).toBe(201);
    installBinaries(node, all[1]);
    // The v2 directory remains after its last key is deleted, and etcd 3.6 would not start with it.
    for (const path of ['flannel/config', 'flannel?dir=true']) {
      expectExit(await cluster.coordinator(['upgrade', '--dry-run']), 6, 'found 1 key in the etcd v2 API');
      expect(await requestV2(cluster, node, 'DELETE', path)).toBe(200);
    }
    for (const version of all.slice(1)) {
      installBinaries(node, version);
      if (version === '3.5.37') {
        const plan = await cluster.must(['upgrade', '--dry-run']);
        expect(plan.stdout).toContain('IRREVERSIBLE');
        const unwritable = ['--snapshot', `${cluster.dir}/missing/x.db`];
        expectExit(
          await cluster.coordinator(['upgrade', '--dry-run', ...unwritable]),
          2,
          'no such directory',
        );
      }
      const outcome = await cluster.coordinator(
        ['upgrade', '--yes', '--snapshot', `${cluster.dir}/${version}.db`],
        { timeoutMs: 300_000 },
      );
      expect(outcome.code, describeOutcome(outcome)).toBe(0);
      expect(cluster.record()).toMatchObject({ etcdVersion: version });
      // The v2 requests stay in the raft log until the upgrade to etcd 3.6, which would have to replay them.
      expect(outcome.stderr.includes('Truncate the raft logs')).toBe(version === '3.6.18');
    }
  },
);

/** Each path has its own tests. */
const paths = [
  ['3.5.37', '3.6.18'],
  ['3.5.16', '3.6.18'],
  ['3.6.18', '3.7.5'],
  ['3.3.25', '3.4.23'],
] as const;

for (const [older, newer] of paths)
  describe.runIf(needs(`etcd ${older}`, `etcd ${newer}`, 'etcd 3.5.37'))(
    `three members between etcd ${older} and ${newer}`,
    () => {
      const subject = new UpgradeWorld();
      beforeAll(() => subject.start(older));

      // This release stores a wrong member list after a repair, so it cannot be upgraded directly.
      if (older === '3.5.16') {
        test("a wrong member list stored in a member's database blocks the upgrade, even before a restarted agent has reported it", async () => {
          await subject.select('3.6.18');
          await subject.world.round(() => wipeDataDir(subject.node(2), 'killed'), {
            repaired: [subject.node(2)],
          });
          await subject.node(0).terminateAgent();
          await subject.node(0).startAgent();
          expectExit(await subject.upgrade('--dry-run'), 6, /etcd0: the member list .* is wrong/, '3.5.32');
        });

        test('upgrading to the advised 3.5 patch release corrects the stored member lists and unblocks the upgrade to 3.6', async () => {
          await subject.select('3.5.37');
          expectExit(await subject.upgrade('--yes'), 0);
          await subject.select('3.6.18');
          await waitFor(
            'the corrected member lists',
            async () => (await subject.upgrade('--dry-run')).code === 0,
            150_000,
            5_000,
          );
        });

        return;
      }

      test('a half-finished upgrade is rolled back without an outage', async () => {
        await subject.select(newer);
        await subject.upgradeOnly(subject.node(0));
        await subject.changeWithoutOutage(older);
      });

      test('the upgrade causes no outage', () => subject.changeWithoutOutage(newer));

      if (newer === '3.7.5')
        test('a half-finished downgrade is reversed without an outage', async () => {
          await subject.select(older);
          await subject.upgradeOnly(subject.node(0));
          await subject.changeWithoutOutage(newer);
        });

      if (newer === '3.6.18')
        test('a member that is wiped during a downgrade rejoins, and the downgrade finishes', async () => {
          await subject.select('3.5.37');
          await subject.upgradeOnly(subject.node(0));
          await subject.world.round(() => wipeDataDir(subject.node(1), 'killed'), {
            repaired: [subject.node(1)],
          });
          expectExit(await subject.upgrade('--yes'), 0);
          await subject.expectVersions('3.5.37', '3.5.37', '3.5.37');
        });
    },
  );
