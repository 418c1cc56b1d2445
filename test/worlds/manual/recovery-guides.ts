import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { expectExit, type TestNode, waitFor } from '../../support/index.js';
import { asOnRealHosts } from '../../support/manual/as-shown.js';
import { ManualPage } from '../../support/manual/page.js';
import { inTerminalOrder, markedOutput } from '../../support/manual/terminal-order.js';
import { mockSsh } from '../../support/mock-ssh.js';
import {
  continuousBackupYaml,
  etcdctl,
  putKey,
  valuesWithPrefix,
  waitForRecoveryWindows,
  waitForTestReplays,
  waitMs,
} from '../history/archived-cluster.js';
import { powerOff, wipeDataDir } from '../loopback/faults.js';
import { confirmed, GuideReplay, yes } from './guide-replay.js';

const applicationKeys = {
  '/app/pool-size': '10',
  '/app/routes/billing': '10.0.1.11:8080',
  '/app/routes/search': '10.0.1.12:8080',
  '/app/routes/shop': '10.0.1.13:8080',
};
const patroniKeys = {
  '/service/db/config': '{"ttl":30,"loop_wait":10,"retry_timeout":10}',
  '/service/db/initialize': '7312345678901234567',
  '/service/db/leader': 'db1',
  '/service/db/members/db1': '{"conn_url":"postgres://10.0.2.1:5432/postgres","role":"primary"}',
};

/** Revisions, raft indexes and terms, which depend on the agents' own writes and on elections. */
const numbers = [/\b\d+\b/];
/** Any row of a member table can be the leader's. */
const members = [...numbers, /\bvoter\b/];

export function defineRecoveryGuideTests(): void {
  const replay = new GuideReplay([
    'recovery',
    'restore-cluster',
    'restore-keys',
    'delete-data',
    'lost-quorum',
    'lost-cluster',
  ]);
  const { placeholders } = replay;

  test('a cluster with application and Patroni keys takes snapshots and archives its log', async () => {
    const { cluster } = replay.world;
    for (const [key, value] of Object.entries({ ...patroniKeys, ...applicationKeys }))
      await putKey(cluster, key, value);
    cluster.writeTopology(readFileSync(cluster.topologyFile, 'utf8') + continuousBackupYaml);
    await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge', ...yes]);
    await waitForTestReplays(cluster);
    const [window] = await waitForRecoveryWindows(cluster);
    placeholders.SNAPSHOT = String(window?.snapshot);
    await replay.run('recovery', 'status');
  });

  test('a delete is undone', async () => {
    const { cluster } = replay.world;
    // The first writes may precede the agents' monitoring, and then have no time or user. The guide shows this one.
    await putKey(cluster, '/app/pool-size', '20');
    const { header } = await etcdctl(cluster, 'del', '--prefix', '/app/routes/');
    placeholders.REVISIONS = String(header.revision);
    const undo = 'data restore /app/routes/ --deleted REVISIONS';
    const log = await cluster.must(['data', 'log', '/app/'], { env: markedOutput });
    replay
      .page('restore-keys')
      .step('coordinator data log /app/')
      .expectOutput(inTerminalOrder(log), numbers);
    expect(log.stderr).toContain(undo.replace('REVISIONS', placeholders.REVISIONS));
    await replay.run('restore-keys', `${undo} --dry-run --keys`, { varies: [/--deleted \d+/] });
    await replay.run('restore-keys', undo, { more: yes });
    await replay.run('restore-keys', 'data list /app/routes/ --keys');
  });

  test('a key is reverted', async () => {
    const { cluster } = replay.world;
    placeholders.N = String((await putKey(cluster, '/app/pool-size', '2000')) - 1);
    await replay.run('restore-keys', 'data log /app/pool-size --values', { varies: numbers });
    await replay.run('restore-keys', 'data get /app/pool-size --until N');
    const revert = 'data restore /app/pool-size --exact --until N --overwrite';
    await replay.run('restore-keys', revert, { more: confirmed });
    expect(await valuesWithPrefix(cluster, '/app/pool-size')).toEqual(['20']);
  });

  test('a prefix is restored', async () => {
    const { cluster } = replay.world;
    placeholders.N = String((await putKey(cluster, '/app/pool-size', '30')) - 1);
    await etcdctl(cluster, 'del', '/app/routes/search');
    await putKey(cluster, '/app/routes/blog', '10.0.1.14:8080');
    await replay.run('restore-keys', 'data restore /app/ --until N --dry-run', { varies: [/--until \d+/] });
    await replay.run('restore-keys', 'data restore /app/ --from SNAPSHOT --dry-run');
    await replay.run('restore-keys', 'data restore /app/ --until N', { more: yes });
    expect(await valuesWithPrefix(cluster, '/app/routes/')).toHaveLength(4);
  });

  test('a snapshot is restored, and the restore is undone', async () => {
    const { cluster } = replay.world;
    await waitForRecoveryWindows(cluster, await putKey(cluster, '/app/pool-size', '40'));
    await replay.run('restore-cluster', 'snapshot list', { varies: numbers });
    await replay.run('recovery', 'snapshot save', { more: [join(cluster.dir, 'saved.db')] });
    await replay.run('restore-cluster', 'restore SNAPSHOT --dry-run', { varies: numbers });
    const restore = 'restore SNAPSHOT';
    const restored = await replay.run('restore-cluster', restore, { more: confirmed, varies: members });
    replay
      .page('restore-cluster')
      .step(`coordinator ${restore}`, { section: 'patroni' })
      .expectOutput(inTerminalOrder(restored));
    expect(await valuesWithPrefix(cluster, '/app/')).toEqual(Object.values(applicationKeys));
    await replay.waitUntilHealthy();
    await replay.run('restore-cluster', 'status', { varies: members });
    await replay.run('restore-cluster', 'restore undo', { more: confirmed, varies: members });
    expect(await valuesWithPrefix(cluster, '/app/pool-size')).toEqual(['40']);
    await replay.run('restore-cluster', 'restore --resume');
    await replay.run('recovery', 'audit list');
    await etcdctl(cluster, 'del', '--prefix', '/service/');
  });

  test("Kubernetes's keys are deleted", async () => {
    const { cluster } = replay.world;
    await putKey(cluster, '/registry/configmaps/default/settings');
    await replay.run('delete-data', 'data list');
    await replay.run('delete-data', 'data delete --preset kubernetes --dry-run');
    const more = [...confirmed, '--snapshot', join(cluster.dir, 'before-delete.db')];
    await replay.run('delete-data', 'data delete --preset kubernetes', { more });
    expect(await valuesWithPrefix(cluster, '/registry/')).toEqual([]);
  });

  test('a quorum is recovered after two members have lost their data', async () => {
    const { world } = replay;
    await replay.waitUntilHealthy();
    await Promise.all(world.nodes.slice(1).map((node) => wipeDataDir(node, 'killed')));
    await waitForQuorumLoss();
    const { stdout } = await world.cluster.must(['recover', '--dry-run']);
    expect(stdout).toContain('too few of its 3 voters have data');
    await replay.run('lost-quorum', 'recover', { more: confirmed, varies: members });
    await replay.waitUntilHealthy();
  });

  test('a quorum is recovered without two hosts, which then come back one at a time', async () => {
    const { world } = replay;
    await loseTwoHosts();
    await replay.run('lost-quorum', 'recover --dry-run', { code: 6, varies: numbers });
    await replay.run('lost-quorum', 'recover --without etcd1 etcd2 --dry-run', { varies: numbers });
    await recoverWithoutTwoHosts();
    await world.cluster.node('etcd1').startAgent();
    await replay.run('lost-quorum', 'recover --resume', { code: 3 });
    await world.waitUntilHealthy(waitMs, world.nodes.slice(0, 2));
    await world.cluster.node('etcd2').startAgent();
    await world.cluster.must(['recover', '--resume']);
    await replay.waitUntilHealthy();
  });

  test('a quorum is recovered without two hosts, which are replaced at new addresses', async () => {
    const { cluster } = replay.world;
    const lost = await loseTwoHosts();
    await recoverWithoutTwoHosts();
    let topology = readFileSync(cluster.topologyFile, 'utf8');
    for (const [at, node] of lost.entries()) {
      await reinstall(node, `127.0.0.${at + 2}`);
      // Connections between loopback addresses come from 127.0.0.1.
      topology = topology.replace(
        `${node.name}, address: 127.0.0.1`,
        `${node.name}, address: ${node.address}, ips: [127.0.0.1]`,
      );
    }
    cluster.writeTopology(topology);
    // The mock hosts already have the agent, so they need no package.
    const hosts = cluster.nodes.flatMap(({ name }) => ['--host', `${name}=${name}`]);
    const applied = await cluster.coordinator(['apply', '-f', cluster.topologyFile, ...hosts, ...confirmed], {
      env: { ...mockSsh(cluster), ...markedOutput },
      cwd: cluster.dir,
      timeoutMs: 400_000,
    });
    expectExit(applied, 0);
    // The guide's new hosts are 10.0.0.12 and 10.0.0.13.
    const asShown = (printed: string) =>
      asOnRealHosts(cluster, printed).replace(/\b(?:10|127)\.0\.0\.([23])\b/g, '10.0.0.1$1');
    const page = new ManualPage('docs/guides/lost-quorum.md', { asShown });
    page.step('coordinator apply -f cluster.yaml').expectOutput(inTerminalOrder(applied));
    await replay.waitUntilHealthy();
    page.step('coordinator status').expectOutput((await cluster.must(['status'])).stdout, members);
    expect(await valuesWithPrefix(cluster, '/app/pool-size')).toEqual(['40']);
  });

  replay.testCoverage([
    // Above, without `replay.run`.
    'data log /app/',
    // test/integration/readdress.test.ts.
    'apply -f cluster.yaml',
    // test/integration/point-in-time.test.ts.
    'restore --until 10m --dry-run',
    'data restore /app/ --from NODE:NAME --until "2026-12-26 10:04"',
    // test/integration/total-loss.test.ts.
    'state import s3:latest --recovery-file recovery.txt --credentials-file s3.ini',
    'rebuild',
    'topology > cluster.yaml',
    'apply -f cluster.yaml --no-converge',
    'install',
    'bootstrap',
    'rebuild --recovery-file recovery.txt',
    // test/hosts/tutorial.test.ts.
    'rebuild --recovery-file recovery.txt --credentials-file s3.ini',
  ]);

  async function waitForQuorumLoss(): Promise<void> {
    await waitFor('no quorum', async () => (await replay.world.list()) === undefined, 30_000);
  }

  async function loseTwoHosts(): Promise<TestNode[]> {
    const lost = replay.world.nodes.slice(1);
    await Promise.all(lost.map(powerOff));
    await waitForQuorumLoss();
    return lost;
  }

  async function recoverWithoutTwoHosts(): Promise<void> {
    const options = { more: confirmed, code: 3, varies: numbers };
    await replay.run('lost-quorum', 'recover --without etcd1 etcd2', options);
  }
}

/** Turns a powered-off node into a new host that runs an agent without an identity. */
async function reinstall(node: TestNode, address: string): Promise<void> {
  node.foreignFiles.forget();
  for (const path of [node.stateDir, node.runDir, node.dataDir, node.confDir])
    rmSync(path, { recursive: true, force: true });
  node.address = address;
  node.configure({});
  await node.startAgent();
}
