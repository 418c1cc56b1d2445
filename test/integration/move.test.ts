/**
 * Changing the addresses, DNS names and ports of a running cluster's nodes through the topology, while clients write.
 */

import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readCertificate } from '@etcd-agent/pki';
import { beforeAll, expect, test } from 'vitest';
import {
  describeOutcome,
  expectExit,
  freePorts,
  repoRoot,
  rotatingEtcdVersion,
  type TestNode,
  waitFor,
} from '../support/index.js';
import { deleteDataFiles, powerOff } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { BackgroundWriter } from '../worlds/loopback/writer.js';

let world: HealingWorld;

beforeAll(async () => {
  world = await HealingWorld.start({ healing: { hang: '1m' }, version: rotatingEtcdVersion('3.5.30') });
  return () => world.close();
});

/** Returns the current topology with new addresses for these nodes. Their members keep serving clients on 127.0.0.1. */
async function topologyWith(newAddresses: ReadonlyMap<TestNode, string>): Promise<string> {
  const { stdout } = await world.cluster.must(['topology']);
  return [...newAddresses].reduce(
    (text, [{ name }, address]) =>
      text.replace(
        new RegExp(`(name: ${name},.*? address: )[^,]+,`),
        `$1${address}, listenClient: ["127.0.0.1"],`,
      ),
    stdout,
  );
}

/** Simulates a host that has both the old and the new address. */
async function listenEverywhere(node: TestNode): Promise<void> {
  await node.terminateAgent();
  node.configure({ listen: `"0.0.0.0:${node.ports.agent}"` });
  await node.startAgent();
}

async function apply(text: string, ...more: string[]) {
  const { cluster } = world;
  cluster.writeTopology(text);
  return cluster.coordinator(['apply', '-f', cluster.topologyFile, '--no-converge', ...more], {
    timeoutMs: 300_000,
  });
}

test("moving to another node's port or to an address without an agent is refused and changes nothing", async () => {
  const [first, second] = world.nodes as [TestNode, TestNode];
  const before = await topologyWith(new Map());
  const swapped = await apply(
    before
      .replace(`clientPort: ${first.ports.client}`, 'clientPort: x')
      .replace(`clientPort: ${second.ports.client}`, `clientPort: ${first.ports.client}`)
      .replace('clientPort: x', `clientPort: ${second.ports.client}`),
    '--yes',
  );
  expect(swapped.code, describeOutcome(swapped)).toBe(6);
  expect(swapped.stderr).toMatch(/etcd0 would move to .* etcd1 currently uses/);
  const absent = await apply(await topologyWith(new Map([[first, '127.0.0.77']])), '--yes');
  expect(absent.code, describeOutcome(absent)).toBe(5);
  expect(absent.stderr).toMatch(/next: +assign the new address to etcd0/);
  expect(await topologyWith(new Map())).toBe(before);
});

test('a new DNS name is added to the certificate without restarting any member', async () => {
  const [first] = world.nodes as [TestNode];
  const pids = world.nodes.map((node) => node.etcdPid());
  const text = await topologyWith(new Map());
  const outcome = await apply(text.replace('name: etcd0,', 'name: etcd0, dns: [db0.example.org],'), '--yes');
  expect(outcome.code, describeOutcome(outcome)).toBe(0);
  const pem = readFileSync(join(first.confDir, 'etcd.pem'), 'utf8');
  expect(readCertificate(pem).dns).toContain('db0.example.org');
  expect(world.nodes.map((node) => node.etcdPid())).toEqual(pids);
});

test.each(['before', 'after'])(
  'a move resumes if the member started at the new address %s its rollback',
  async (when) => {
    const { cluster } = world;
    const node = cluster.node('etcd1');
    const [port] = await freePorts(1);
    const previous = await topologyWith(new Map());
    const moved = previous.replace(`clientPort: ${node.ports.client}`, `clientPort: ${port}`);
    // No command can be stopped between the agent's last response and the rollback, so run those steps directly.
    const load = (path: string) => import(join(repoRoot, `coordinator/dist/${path}.js`));
    const update = await load('operations/rolling/member-update');
    const maintenance = await (await load('cluster/record/open-maintenance')).openMaintenanceContext(
      cluster.stateDir,
    );
    const { connectToAgents } = await load('cluster/agents/query-agents');
    let connections = await connectToAgents(maintenance.cluster, maintenance.nodeAddresses);
    const target = await (await load('cluster/record/open-cluster')).parseStoredTopology(
      maintenance.cluster.state,
      moved,
    );
    const checkpoint = await update.readRolloutCheckpoint(maintenance);
    await update.beginMemberUpdate(
      checkpoint,
      [{ node: node.name, endpoint: maintenance.nodeAddresses[1].clientURL }],
      target,
      connections,
    );
    await powerOff(node);
    const isHealthy = async () => (await cluster.coordinator(['health'])).code === 0;
    const bootAtNewPort = async () => {
      await node.startAgent();
      await waitFor('etcd1 at its new port', isHealthy, 90_000, 500);
      expect(node.confValue('ETCD_LISTEN_CLIENT_URLS')).toContain(`:${port}`);
    };
    if (when === 'before') {
      await bootAtNewPort();
      for (const link of connections.links) link.close();
      connections = await connectToAgents(maintenance.cluster, maintenance.nodeAddresses);
    }
    await update.rollBackMemberUpdate(checkpoint, connections);
    for (const link of connections.links) link.close();
    if (when === 'after') await bootAtNewPort();

    await waitFor('etcd1 to be found', isHealthy, 30_000, 500);
    if (when === 'before') {
      // The repair needs the other two members, so the agents must find this one too.
      const wiped = cluster.node('etcd2');
      await powerOff(wiped);
      deleteDataFiles(wiped);
      await wiped.startAgent();
      await waitFor('etcd2 to be repaired', isHealthy, 90_000, 500);
    }
    expectExit(await apply(moved, '--yes'), 0);
    expectExit(await apply(previous, '--yes'), 0);
  },
);

test('three nodes move to new addresses one at a time, even if apply is killed twice', async () => {
  const { cluster, nodes } = world;
  const newAddresses = new Map(nodes.map((node, at) => [node, `127.0.0.${11 + at}`]));
  const copy = join(cluster.dir, 'copy');
  cpSync(cluster.stateDir, copy, { recursive: true });
  const text = await topologyWith(newAddresses);
  const storedRecord = () =>
    JSON.parse(readFileSync(join(cluster.stateDir, 'bootstrap.json'), 'utf8')) as { generation: number };
  await world.roundWithoutOutage(async () => {
    for (const node of nodes) await listenEverywhere(node);
    cluster.writeTopology(text);
    const killed = cluster.startCoordinator(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes']);
    killed.onLine((line) => {
      if (/^Restart etcd\d: done/.test(line)) killed.kill('SIGKILL');
    });
    expect((await killed.ended).stderr).toMatch(/Restart etcd\d: done/);
    const secondRun = cluster.startCoordinator([
      'apply',
      '-f',
      cluster.topologyFile,
      '--no-converge',
      '--yes',
    ]);
    const isRestarting = (node: TestNode) =>
      secondRun.stderr().includes(`Restart ${node.name} ...`) &&
      node.confValue('ETCD_LISTEN_PEER_URLS')!.includes(newAddresses.get(node)!);
    await waitFor("the next member's turn", () => nodes.some(isRestarting), 120_000, 5);
    secondRun.kill('SIGKILL');
    await secondRun.ended;
    // The agent may have received the restart request already.
    await waitFor('healthy members', async () => (await cluster.coordinator(['health'])).code === 0, 60_000);
    // An unrelated command must not change the specs while a move is in progress.
    const { generation } = storedRecord();
    expect(storedRecord()).toHaveProperty('moving');
    await cluster.must(['restart', 'etcd0', '--yes']);
    expect(storedRecord().generation).toBe(generation);
    // This copy still has the old addresses, as an operator on another host might.
    const old = await cluster.coordinator(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes'], {
      stateDir: copy,
    });
    expect(old.code, describeOutcome(old)).toBe(6);
    expect(old.stderr).toContain('state directory is stale');
    const rerun = await apply(text, '--yes');
    expect(rerun.code, describeOutcome(rerun)).toBe(0);
    for (const [node, address] of newAddresses) node.address = address;
  });
  expect((await world.list())?.map(({ peerURLs }) => peerURLs.join()).sort()).toEqual(
    nodes.map(({ peerURL }) => peerURL).sort(),
  );
  expect((await cluster.must(['topology'])).stdout).toBe(text);
  expect(storedRecord()).not.toHaveProperty('moving');
  expectExit(await cluster.coordinator(['status']), 0);
  // The members still connect from 127.0.0.1.
  expectExit(await cluster.coordinator(['bootstrap', '--dry-run']), 0);
});

test("an application's last endpoint stays open until it has another, and Patroni's until it has restarted", async () => {
  // All clients here have one address, so the connections of the earlier tests would count as the application's.
  await world.close();
  world = await HealingWorld.start({ version: rotatingEtcdVersion('3.5.30') });
  const { cluster, nodes } = world;
  const [first, second, third] = nodes as [TestNode, TestNode, TestNode];
  const withNewPorts = async (...moved: TestNode[]) => {
    const ports = await freePorts(moved.length);
    return moved.reduce(
      (text, node, at) => text.replace(`clientPort: ${node.ports.client}`, `clientPort: ${ports[at]}`),
      await topologyWith(new Map()),
    );
  };
  for (const node of nodes) world.admin(node).close();
  const writer = await BackgroundWriter.start(cluster, 'single/', [first]);
  await writer.waitForWrites(1);
  const stranded = /is connected to etcd0 .*, and to no remaining endpoint[\s\S]*--disconnect-clients/;
  expectExit(await apply(await withNewPorts(first), '--yes'), 6, stranded);
  const remove = ['member', 'remove', first.name, '--dry-run'];
  expectExit(await cluster.coordinator(remove), 6, stranded);
  expectExit(await cluster.coordinator([...remove, '--disconnect-clients']), 0);
  await writer.stop();

  // These are the keys of a Patroni that starts.
  const startPatroni = async () => {
    const lease = (await cluster.etcdctl(['lease', 'grant', '3600'], [third])).stdout.split(' ')[1];
    const member = '{"conn_url":"postgres://pg/postgres","api_url":"http://pg/patroni","version":"4.1.6"}';
    expectExit(
      await cluster.etcdctl(['put', '/service/db/members/pg1', member, `--lease=${lease}`], [third]),
      0,
    );
  };
  await startPatroni();
  expectExit(await apply(await withNewPorts(first), '--yes'), 0, 'systemctl restart patroni');
  const others = await withNewPorts(second, third);
  expectExit(await apply(others, '--yes'), 6, 'has not been restarted', 'patronictl pause --wait db');
  await startPatroni();
  expectExit(await apply(others, '--dry-run'), 0);
});
