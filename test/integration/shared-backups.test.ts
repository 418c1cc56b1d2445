/** Two clusters with the same cluster and node names keep their backups in one directory, among other programs' files. */
import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { expectExit, type TestCluster, type TestNode, testCluster, waitFor } from '../support/index.js';
import { ManualPage } from '../support/manual/page.js';
import {
  listRecoveryWindows,
  putKey,
  valuesWithPrefix,
  waitForRecoveryWindows,
  waitForTestReplays,
  waitMs,
} from '../worlds/history/archived-cluster.js';
import { powerOff } from '../worlds/loopback/faults.js';

let cluster: TestCluster;
let neighbor: TestCluster;
let dir: string;
let earlier: string[];
let earlierRevision: number;

const foreignDirs = () => ['', 'trial', 'incoming', 'log'].map((name) => join(dir, name));
const isStored = (name: string) => existsSync(join(dir, name));
const modeOf = (path: string) => statSync(path).mode & 0o7777;

function schedule(target: TestCluster, every: string, keep: number): void {
  const topology = target.topologyText(undefined, '{ watch: 1s, hold: 1s }');
  target.writeTopology(
    `${topology}snapshots: { every: ${every}, keep: ${keep}, minFreeBytes: 0, continuous: true, dir: ${dir} }\n`,
  );
}

async function start(target: TestCluster): Promise<void> {
  schedule(target, '6h', 8);
  await target.prepare();
  await target.must(['bootstrap', '--yes']);
  await waitForTestReplays(target);
}

async function verifiedNames(target: TestCluster): Promise<string[]> {
  const { stdout } = await target.coordinator(['snapshot', 'list', '-o', 'json']);
  const nodes: { snapshots: { name: string; origin: string; verified: unknown }[] }[] =
    JSON.parse(stdout).nodes;
  return nodes
    .flatMap(({ snapshots }) => snapshots)
    .filter(({ origin, verified }) => origin === 'scheduled' && verified !== null)
    .map(({ name }) => name)
    .sort();
}

async function restore(target: TestCluster, ...args: string[]): Promise<string[]> {
  await target.must(['restore', ...args, '--yes', '--confirm', 'test'], { timeoutMs: waitMs });
  return valuesWithPrefix(target, 'key');
}

/** Leaves a stopped node's backups as format 12 stored them: with one log directory, and without an owner. */
function convertToOldFormat({ stateDir }: TestNode): void {
  const rollback = new ManualPage('CHANGELOG.md').step('DIR/log');
  execFileSync('sh', ['-ec', rollback.text.replaceAll('DIR', dir)]);
  for (const name of readdirSync(dir))
    if (/^\.etcd-agent-|\.owner\.json$/.test(name)) rmSync(join(dir, name), { recursive: true });
  for (const name of ['backup-owner.json', 'snapshot-directories.json', 'snapshot-mount.json'])
    rmSync(join(stateDir, name), { force: true });
}

describe('a shared backup directory', () => {
  beforeAll(async () => {
    neighbor = await testCluster({ nodes: 1, version: '3.5.30' });
    cluster = await testCluster({ version: '3.5.30' });
    dir = join(cluster.dir, 'shared');
    return async () => {
      await neighbor.close();
      await cluster.close();
    };
  });

  test("another cluster's snapshots from an earlier release are reported, and do not count", async () => {
    await start(neighbor);
    earlierRevision = await putKey(neighbor, 'key', 'archived');
    await waitForRecoveryWindows(neighbor, await putKey(neighbor, 'key', 'later'));
    earlier = await verifiedNames(neighbor);
    await neighbor.node('etcd0').terminateAgent('SIGTERM');
    convertToOldFormat(neighbor.node('etcd0'));
    for (const path of foreignDirs()) {
      mkdirSync(path, { recursive: true });
      chmodSync(path, 0o1777);
      writeFileSync(join(path, 'theirs'), '');
    }

    await start(cluster);

    expect(await verifiedNames(cluster)).toHaveLength(3);
    expect((await cluster.must(['snapshot', 'list'])).stdout).toContain(
      `the owner is uncertain: ${join(dir, earlier[0]!)}`,
    );
  });

  test('an upgraded agent restores the snapshot and log of the earlier release', async () => {
    await neighbor.startAgents();
    expect(await verifiedNames(neighbor)).toEqual(earlier);
    expect(await restore(neighbor, '--until', String(earlierRevision))).toEqual(['archived']);
  });

  test('pruning deletes the backups from before an upgrade and a restore, but none of another cluster', async () => {
    const before = await verifiedNames(cluster);
    schedule(neighbor, '10s', 1);
    await neighbor.must(['apply', '-f', neighbor.topologyFile, '--no-converge', '--yes']);
    await waitFor('the earlier snapshots to be pruned', () => !earlier.some(isStored), waitMs, 500);
    await powerOff(neighbor.node('etcd0'));
    expect(await verifiedNames(cluster)).toEqual(before);
    expect(await listRecoveryWindows(cluster)).toHaveLength(3);
  });

  test("a dead host's backups are listed, and it restores them after a restore and a reinstallation", async () => {
    const node = cluster.node('etcd2');
    const revision = await putKey(cluster, 'key', 'archived');
    const windows = await waitForRecoveryWindows(cluster, await putKey(cluster, 'key', 'later'));
    const { snapshot } = windows.find(({ where }) => where === node.name)!;
    expect(await restore(cluster, 'latest')).toEqual([]);
    await powerOff(node);
    const isListed = async () => (await verifiedNames(cluster)).some((name) => snapshot.endsWith(name));
    await waitFor("the peers to list the dead host's snapshot", isListed, waitMs, 1_000);

    for (const path of [node.stateDir, node.dataDir, node.confDir, node.runDir])
      rmSync(path, { recursive: true, force: true });
    await node.installJoinToken((await cluster.must(['token', node.name, '--replace'])).stdout.trim());
    await node.startAgent();
    expectExit(await cluster.bootstrap(), 0);

    expect(await restore(cluster, snapshot, '--until', String(revision))).toEqual(['archived']);
  });

  test('foreign files and modes are unchanged, and our files are private', async () => {
    await Promise.all(cluster.nodes.map(powerOff));
    for (const path of foreignDirs())
      expect([modeOf(path), existsSync(join(path, 'theirs'))]).toEqual([0o1777, true]);
    const ours = readdirSync(dir).filter((name) => /^\.etcd-agent-|\.(snapshot|owner)\./.test(name));
    expect(new Set(ours.map((name) => modeOf(join(dir, name))))).toEqual(new Set([0o600, 0o700]));
  });
});
