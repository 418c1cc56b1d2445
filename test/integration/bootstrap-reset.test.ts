/**
 * An interrupted `bootstrap --reset` and a reinstalled host both end in a healthy cluster. No member starts with empty
 * data under an ID that it has already used.
 */
import { existsSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  expectBootstrapped,
  expectExit,
  injectFaultAt,
  type TestCluster,
  type TestNode,
  testCluster,
  waitFor,
} from '../support/index.js';
import { eventLines, latestEventSequence, listQuarantinedDirs } from '../worlds/loopback/agent-record.js';
import { withEtcdAdmin } from '../worlds/loopback/etcd-access.js';
import { backUpHost, powerOff, restoreHost } from '../worlds/loopback/faults.js';

describe('an interrupted bootstrap --reset', () => {
  let cluster: TestCluster;

  beforeAll(async () => {
    cluster = await testCluster({ nodes: 3 });
    await cluster.prepare();
  });
  afterAll(() => cluster.close());

  test('resumes as a reset when bootstrap is rerun without --reset', async () => {
    // All three members have started, but the coordinator is killed before it sees them healthy.
    await injectFaultAt(cluster, 'Wait until', 'begin', (coordinator) => coordinator.kill('SIGKILL'));
    const before = cluster.record()!;
    expect(before.completedAt).toBeUndefined();
    await waitFor('every WAL to be seen', () =>
      cluster.nodes.every((node) => node.confValue('ETCD_INITIAL_CLUSTER_STATE') === 'existing'),
    );
    // Two members cannot start despite their WALs, because their backends are corrupt. No quorum is left.
    const [, broken, old] = cluster.nodes as [TestNode, TestNode, TestNode];
    await powerOff(old);
    backUpHost(old);
    for (const { dataDir } of [broken, old])
      writeFileSync(join(dataDir, 'member', 'snap', 'db'), 'no bolt file');
    await broken.killEtcd();
    await old.startAgent();

    const { injected } = await injectFaultAt(
      cluster,
      'Quarantine the data',
      'end',
      (coordinator) => coordinator.kill('SIGKILL'),
      ['--reset'],
    );
    expect(injected).toBe(true);
    expect(cluster.record()).toMatchObject({ bootstrapId: before.bootstrapId, resetting: true });

    await expectBootstrapped(cluster, await cluster.bootstrap());
    const after = cluster.record()!;
    expect(after.bootstrapId).not.toBe(before.bootstrapId);
    expect(after.members.map(({ memberId }) => memberId)).not.toEqual(
      before.members.map(({ memberId }) => memberId),
    );
    for (const { dataDir } of cluster.nodes) {
      const aside = readdirSync(dirname(dataDir)).filter((name) =>
        name.startsWith(`${basename(dataDir)}.quarantine-`),
      );
      expect(aside.length).toBeGreaterThan(0);
    }
  });

  test('fences a host restored from a pre-reset backup: its etcd stays stopped and its data is kept', async () => {
    const others = cluster.nodes.slice(0, 2);
    const old = cluster.nodes[2]!;
    await powerOff(old);
    restoreHost(old);
    const data = dataOf(old);
    // No peer responds when the host returns.
    for (const node of others) node.pauseAgent();
    let mark = latestEventSequence(old);
    await old.startAgent();
    const waitPattern =
      /^waiting startEtcd etcd starts anyway in .*; waiting for the other agents .*: no agent is responding/;
    await waitFor(
      'the waiting event',
      () => eventLines(old, mark).some((line) => waitPattern.test(line)),
      30_000,
    );
    for (const node of others) node.resumeAgent();
    await waitFor('the node to be fenced', () => eventLines(old, mark).includes('done fence stopEtcd'));
    expect(old.etcdPids()).toEqual([]);

    // The fence survives an agent restart, even if no peer responds.
    await old.terminateAgent();
    for (const node of others) node.pauseAgent();
    mark = latestEventSequence(old);
    await old.startAgent();
    const waits = /^waiting fence a peer reported .*generation \d+.*: waiting for the coordinator$/;
    await waitFor('the waiting event', () => eventLines(old, mark).some((line) => waits.test(line)));
    for (const node of others) node.resumeAgent();

    // The coordinator must not send the new spec to a node that has data from the previous cluster.
    expectExit(await cluster.bootstrap(), 6, /earlier bootstrap \S+ is still in /, /token etcd2 --replace/);
    expect(old.etcdPids()).toEqual([]);
    expect(dataOf(old)).toEqual(data);
    const { clusterId } = cluster.record()!;
    for (const node of others)
      expect((await withEtcdAdmin(cluster, node, (admin) => admin.status())).clusterId).toBe(clusterId);
  });
});

/** Identifies the node's data directory, WAL files and quarantined directories. */
function dataOf(node: TestNode) {
  const wals = readdirSync(join(node.dataDir, 'member', 'wal')).filter((name) => name.endsWith('.wal'));
  expect(wals).not.toEqual([]);
  return { inode: statSync(node.dataDir).ino, wals, aside: listQuarantinedDirs(node) };
}

describe('a host reinstalled before its etcd first started', () => {
  let cluster: TestCluster;

  afterAll(() => cluster.close());

  /** On a busy machine the coordinator may start etcd before it is killed. In that case, retry with a new cluster. */
  const configuredOnly = async (triesLeft: number): Promise<TestNode> => {
    cluster = await testCluster({ nodes: 3 });
    await cluster.prepare();
    const { injected } = await injectFaultAt(cluster, 'Configure', 'end', (coordinator) =>
      coordinator.kill('SIGKILL'),
    );
    expect(injected).toBe(true);
    const [, , node] = cluster.nodes;
    await node!.terminateAgent();
    if (!existsSync(node!.dataDir) || triesLeft === 0) return node!;
    await cluster.close();
    return configuredOnly(triesLeft - 1);
  };

  test('is re-enrolled, and its peers receive its new certificate before the connectivity check', async () => {
    const node = await configuredOnly(5);
    rmSync(node.stateDir, { recursive: true });
    expect(existsSync(node.dataDir)).toBe(false);
    await cluster.installTokens([node.name]);
    await node.startAgent();
    await expectBootstrapped(cluster, await cluster.bootstrap());
  });
});
