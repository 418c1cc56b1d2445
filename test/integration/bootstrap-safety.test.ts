/**
 * Bootstrap never modifies foreign data and never forgets that a member had data. Each refusal is checked to have
 * changed nothing.
 */
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  expectBootstrapped,
  expectExit,
  fingerprintDirectory,
  injectFaultAt,
  killAndWait,
  startProgram,
  type TestCluster,
  type TestNode,
  testCluster,
  waitFor,
} from '../support/index.js';

let cluster: TestCluster;

describe('a foreign data directory', () => {
  beforeAll(async () => {
    cluster = await testCluster({ nodes: 3 });
    // Watch mode isolates bootstrap and the rule against empty starts. Otherwise the agents would remove and re-add a
    // lost member.
    cluster.writeTopology(topologyOf(cluster));
    await cluster.prepare();
  });

  test('with unrelated files fails the bootstrap with exit code 6 and is not modified', async () => {
    const [node] = cluster.nodes;
    mkdirSync(join(node!.dataDir, 'photos'), { recursive: true });
    writeFileSync(join(node!.dataDir, 'photos', 'holiday.jpg'), 'irreplaceable');
    const before = fingerprintDirectory(node!.dataDir);
    const outcome = await cluster.bootstrap();
    expectExit(outcome, 6, node!.name, 'photos', 'next:');
    expect(fingerprintDirectory(node!.dataDir)).toEqual(before);
    expect(cluster.record(), 'the bootstrap has not started').toBeUndefined();
    expect(cluster.etcdPids()).toEqual({ etcd0: undefined, etcd1: undefined, etcd2: undefined });
    rmSync(node!.dataDir, { recursive: true });
  });

  test("with another cluster's WAL fails the bootstrap, which reports that cluster's ID", async () => {
    const [, node] = cluster.nodes;
    const clusterId = await makeForeignMember(node!);
    const before = fingerprintDirectory(node!.dataDir);
    for (const more of [[], ['--reset']]) {
      const outcome = await cluster.bootstrap(...more);
      expectExit(outcome, 6, node!.name, `its WAL belongs to cluster ${clusterId}`, 'next:');
      expect(fingerprintDirectory(node!.dataDir)).toEqual(before);
    }
    expect(node!.etcdPids()).toEqual([]);
  });

  test('no longer blocks the bootstrap after it is moved away', async () => {
    const [, node] = cluster.nodes;
    renameSync(node!.dataDir, `${node!.dataDir}.old`);
    const before = fingerprintDirectory(`${node!.dataDir}.old`);
    await expectBootstrapped(cluster, await cluster.bootstrap());
    expect(fingerprintDirectory(`${node!.dataDir}.old`)).toEqual(before);
  });
});

describe('the cluster after that bootstrap', () => {
  afterAll(() => cluster.close());

  test('refuses a bootstrap with a changed peer port, and changes nothing', async () => {
    const file = join(cluster.stateDir, 'cluster.yaml');
    const { peer } = cluster.nodes[2]!.ports;
    const before = { pids: cluster.etcdPids(), record: cluster.record() };
    writeFileSync(file, topologyOf(cluster).replace(`peerPort: ${peer}`, `peerPort: ${peer + 1}`));
    expectExit(await cluster.bootstrap(), 6, 'revert your changes');
    expect({ pids: cluster.etcdPids(), record: cluster.record() }).toEqual(before);
    writeFileSync(file, topologyOf(cluster));
  });

  test('never starts a member that lost its data directory if the agents are set only to watch, not to repair', {
    tags: 'extended',
  }, async () => {
    const [, node] = cluster.nodes;
    await node!.terminateAgent();
    await killAndWait(node!.etcdPid()!);
    rmSync(node!.dataDir, { recursive: true });
    await node!.startAgent();
    await waitFor('the agent to report watch mode', () => node!.agentLog().includes('mode is watch'));
    expectExit(await cluster.bootstrap(), 6, node!.name, 'acknowledged writes', 'next:');
    // An empty directory, such as an unmounted mount point, is treated the same way.
    mkdirSync(node!.dataDir);
    await node!.terminateAgent();
    await node!.startAgent();
    expectExit(await cluster.bootstrap(), 6, node!.name, 'acknowledged writes');
    expectExit(await cluster.bootstrap('--reset'), 6, 'already completed');
    expect(readdirSync(node!.dataDir)).toEqual([]);
    expect(node!.etcdPids()).toEqual([]);
    expect((await cluster.coordinator(['status'])).code, 'the other two members are serving').toBe(3);
  });
});

describe('an unfinished bootstrap', () => {
  beforeAll(async () => {
    cluster = await testCluster({ nodes: 2 });
    await cluster.prepare();
    // The coordinator is killed before it sees the members healthy, so they have WALs but the record is incomplete.
    const { injected } = await injectFaultAt(cluster, 'Start etcd', 'end', ({ kill }) => kill('SIGKILL'));
    expect(injected).toBe(true);
    await waitFor('every WAL to be seen', () =>
      cluster.nodes.every((node) => node.confValue('ETCD_INITIAL_CLUSTER_STATE') === 'existing'),
    );
    expect(cluster.record()).toMatchObject({ generation: 1 });
    expect(cluster.record()!.completedAt).toBeUndefined();
  });
  afterAll(() => cluster.close());

  test('does not start a member that lost its WAL, and neither does the agent', async () => {
    const [node] = cluster.nodes;
    await node!.terminateAgent();
    await killAndWait(node!.etcdPid()!);
    renameSync(node!.dataDir, `${node!.dataDir}.lost`);
    await node!.startAgent();
    expectExit(await cluster.bootstrap(), 6, node!.name, 'acknowledged writes');
    expect(node!.etcdPids()).toEqual([]);
    expect(existsSync(join(node!.dataDir, 'member'))).toBe(false);
  });

  // The lost data stays away: with it the member would start, and a cluster with quorum cannot be reset.
  test('with --reset quarantines the remaining data and starts over with new bootstrap and cluster IDs', async () => {
    const [, other] = cluster.nodes;
    const before = cluster.record()!;
    const outcome = await cluster.bootstrap('--reset');
    const record = await expectBootstrapped(cluster, outcome);
    expect(record.bootstrapId).not.toBe(before.bootstrapId);
    expect(record.clusterId).not.toBe(before.clusterId);
    expect(record.generation).toBeGreaterThan(before.generation);
    const aside = readdirSync(dirname(other!.dataDir)).filter((name) => name.includes('quarantine'));
    expect(aside).toHaveLength(1);
    const wal = join(dirname(other!.dataDir), aside[0]!, 'member', 'wal');
    expect(readdirSync(wal).some((name) => name.endsWith('.wal'))).toBe(true);
  });

  test('can no longer be reset once it has completed: --reset is refused, and no etcd is restarted', async () => {
    const before = { pids: cluster.etcdPids(), record: cluster.record() };
    expectExit(await cluster.bootstrap('--reset'), 6, 'already completed', 'live cluster');
    expect({ pids: cluster.etcdPids(), record: cluster.record() }).toEqual(before);
  });
});

function topologyOf(cluster: TestCluster): string {
  return cluster.topologyText(undefined, '{ mode: watch }');
}

/** Runs a standalone etcd once on the data directory of `node`, and returns its cluster ID. */
async function makeForeignMember(node: TestNode): Promise<string> {
  const running = startProgram(node.etcd, [
    ...['--name', 'stranger', '--data-dir', node.dataDir],
    ...['--listen-client-urls', `http://127.0.0.1:${node.ports.client}`],
    ...['--advertise-client-urls', `http://127.0.0.1:${node.ports.client}`],
    ...['--listen-peer-urls', `http://127.0.0.1:${node.ports.peer}`],
    ...['--initial-advertise-peer-urls', `http://127.0.0.1:${node.ports.peer}`],
    ...['--initial-cluster', `stranger=http://127.0.0.1:${node.ports.peer}`],
  ]);
  const clusterId = await waitFor('the foreign etcd to serve', () => {
    const log = running.stderr();
    // etcd's log omits leading zeros, which affects one ID in sixteen.
    return (
      log.includes('ready to serve client requests') &&
      /"cluster-id":"([0-9a-f]+)"/.exec(log)?.[1]?.padStart(16, '0')
    );
  });
  running.kill('SIGTERM');
  await running.ended;
  return clusterId;
}
