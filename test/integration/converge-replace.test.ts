/** `apply` replaces a lost host. test/hosts/start-over.test.ts covers real ssh. The tests run in order. */
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { expectExit, fingerprintDirectory, type TestCluster, testCluster } from '../support/index.js';
import { mockSsh } from '../support/mock-ssh.js';
import type { TestNode } from '../support/test-node.js';
import { waitFor } from '../support/wait.js';
import { powerOff } from '../worlds/loopback/faults.js';

const waitMs = 120_000;
const confirmed = ['--yes', '--confirm', 'test'];
let cluster: TestCluster;
let env: Record<string, string>;
let lost: TestNode;

beforeAll(async () => {
  cluster = await testCluster();
  env = mockSsh(cluster);
  lost = cluster.node('etcd2');
  cluster.writeTopology(topologyText());
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);
  expectExit(await cluster.etcdctl(['put', '/kept', 'value']), 0);
  return () => cluster.close();
});

/** Connections between loopback addresses come from 127.0.0.1. */
const topologyText = () => cluster.topologyText().replaceAll('agentPort:', 'ips: [127.0.0.1], agentPort:');

function start(...more: string[]) {
  const listed = cluster.nodes.filter(({ name }) =>
    readFileSync(cluster.topologyFile, 'utf8').includes(name),
  );
  const hosts = listed.flatMap(({ name }) => ['--host', `${name}=${name}`]);
  const args = ['apply', '-f', cluster.topologyFile, ...hosts, ...more];
  return cluster.startCoordinator(args, { env, cwd: cluster.dir, timeoutMs: 400_000 });
}

const converge = (...more: string[]) => start(...more).ended;

async function stagesOf(...more: string[]): Promise<string[]> {
  const outcome = await converge('-o', 'json', ...more);
  expectExit(outcome, 0);
  return JSON.parse(outcome.stdout).stages.map(({ name }: { name: string }) => name);
}

async function reinstall(node: TestNode, address = node.address): Promise<void> {
  await powerOff(node);
  node.foreignFiles.forget();
  for (const path of [node.stateDir, node.runDir, node.dataDir, node.confDir])
    rmSync(path, { recursive: true, force: true });
  node.address = address;
  node.configure({});
  await node.startAgent();
}

/** Waits until the other agents have noticed the loss. */
function waitUntilReplaceable(): Promise<unknown> {
  return waitFor(
    'a plan',
    async () => (await converge('--dry-run')).stdout.includes('replace'),
    waitMs,
    1_000,
  );
}

async function expectNotReplaced(cause: string, code = 3, flags = confirmed): Promise<void> {
  const before = readFileSync(join(cluster.stateDir, 'bootstrap.json'), 'utf8');
  expectExit(await converge(...flags), code, cause);
  expect(readFileSync(join(cluster.stateDir, 'bootstrap.json'), 'utf8')).toBe(before);
}

async function expectThreeMembers(): Promise<void> {
  const { members } = JSON.parse((await cluster.coordinator(['status', '-o', 'json'])).stdout);
  expect(members.map(({ health }: { health: string }) => health)).toEqual(Array(3).fill('healthy'));
  expect((await cluster.etcdctl(['get', '/kept', '--consistency=s'], [lost])).stdout).toContain('value');
  expect(await stagesOf(...confirmed)).toEqual([]);
}

test('a new address is refused while the node serves at its old one', async () => {
  const text = readFileSync(cluster.topologyFile, 'utf8');
  cluster.writeTopology(text.replace('etcd2, address: 127.0.0.1', 'etcd2, address: 127.0.0.9'));
  mkdirSync(join(cluster.dir, 'bare'));
  const args = ['apply', '-f', cluster.topologyFile, '--host', 'etcd2=bare', ...confirmed];
  const before = cluster.record();
  expectExit(await cluster.coordinator(args, { env }), 5, 'must be reachable at its new address');
  expect(cluster.record()).toEqual(before);
  cluster.writeTopology(text);
});

test('the plan for a drained node says that the replacement ends the drain', async () => {
  expectExit(await lost.agentCommand(['drain', '--for', '1h']), 0);
  await reinstall(lost);
  await waitUntilReplaceable();
  expect((await converge('--dry-run')).stdout).toContain('end the drain of etcd2');
});

test('with --yes, the cluster name is required, and a dry run changes nothing', async () => {
  await expectNotReplaced('--yes --confirm test', 3, ['--yes']);
  await expectNotReplaced('is not the name of this cluster', 6, ['--yes', '--confirm', 'other']);
  await expectNotReplaced('--yes --confirm test', 2, []);
  const before = fingerprintDirectory(cluster.stateDir);
  expect(await stagesOf('--dry-run')).toEqual(['replace', 'install', 'bootstrap']);
  expect(fingerprintDirectory(cluster.stateDir)).toEqual(before);
});

test('a host with etcd data, or one that does not answer over ssh, is not replaced', async () => {
  mkdirSync(join(lost.dataDir, 'member'), { recursive: true });
  await expectNotReplaced('contains etcd data');
  rmSync(lost.dataDir, { recursive: true });
  writeFileSync(join(lost.dir, 'unreachable'), '');
  await expectNotReplaced('etcd2 is not healthy');
  rmSync(join(lost.dir, 'unreachable'));
});

test('a host is not replaced without a quorum', async () => {
  const other = cluster.node('etcd1');
  await other.terminateAgent();
  await expectNotReplaced('etcd1 cannot confirm', 3);
  await powerOff(other);
  await expectNotReplaced('the other members have no quorum', 4);
  other.timers = 'someUnaskedMsMax=1';
  await other.startAgent();
  await waitUntilReplaceable();
});

test('an interrupted replacement at the same address is resumed', async () => {
  for (const stage of [': replace', ': install', ': bootstrap']) {
    const running = start(...confirmed);
    running.onLine((line) => line.startsWith('Stage') && line.endsWith(stage) && running.kill('SIGKILL'));
    expect((await running.ended).signal).toBe('SIGKILL');
  }
  expectExit(await converge(...confirmed), 0);
  await expectThreeMembers();
  const readDrain = async () =>
    JSON.parse((await cluster.coordinator(['status', '-o', 'json'])).stdout).drain;
  await expect.poll(readDrain, { timeout: waitMs }).toBeNull();
});

test.each(['install', 'bootstrap'])(
  'a replacement at a new address that stops before the %s stage is reported, and the previous file undoes it',
  async (stage) => {
    const text = readFileSync(cluster.topologyFile, 'utf8');
    const paths = [lost.stateDir, lost.dataDir, lost.confDir];
    const { address } = lost;
    const memberIds = async () => (await cluster.etcdctl(['member', 'list'])).stdout.match(/^\w+/gm);
    const before = await memberIds();
    await powerOff(lost);
    for (const path of paths) renameSync(path, `${path}.previous`);
    await reinstall(lost, '127.0.0.4');
    cluster.writeTopology(topologyText());
    await waitUntilReplaceable();
    const running = start(...confirmed);
    running.onLine((line) => line.startsWith('Stage') && line.endsWith(stage) && running.kill('SIGKILL'));
    expect((await running.ended).signal).toBe('SIGKILL');

    await powerOff(lost);
    for (const path of [...paths, lost.runDir]) rmSync(path, { recursive: true, force: true });
    for (const path of paths) renameSync(`${path}.previous`, path);
    lost.address = address;
    lost.configure({});
    await lost.startAgent();
    expect((await cluster.coordinator(['status'])).stdout).toContain('unfinished change');

    cluster.writeTopology(text);
    await waitFor('a plan', async () => (await converge('--dry-run')).code === 0, waitMs, 1_000);
    expectExit(await converge(...confirmed), 0);
    await expectThreeMembers();
    expect(await memberIds()).toEqual(before);
  },
);

test('a lost host is replaced before the members restart with a new setting', async () => {
  await reinstall(lost);
  cluster.writeTopology(topologyText().replace('etcd: {', 'etcd: { snapshotCount: 6000,'));
  await waitUntilReplaceable();
  expect(await stagesOf('--confirm', 'test')).toEqual([
    'replace',
    'install',
    'bootstrap',
    'remaining-changes',
  ]);
  for (const { confDir } of cluster.nodes)
    expect(readFileSync(join(confDir, 'etcd.conf'), 'utf8')).toMatch(/SNAPSHOT_COUNT="?6000/);
  await expectThreeMembers();
});

test('a host at a new address replaces the member', async () => {
  await reinstall(lost, '127.0.0.2');
  cluster.writeTopology(topologyText().replace('etcd: {', 'etcd: { snapshotCount: 6000,'));
  await waitUntilReplaceable();
  expect(await stagesOf(...confirmed)).toEqual(['replace', 'apply', 'install', 'bootstrap']);
  await expectThreeMembers();
});

test('a removed node whose agent still runs stays removed, and the result says so', async () => {
  expectExit(await cluster.coordinator(['member', 'remove', 'etcd2', '--yes']), 3, 'restart --pending');
  await cluster.must(['restart', '--pending', '--yes']);
  const outcome = await converge(...confirmed);
  expectExit(outcome, 3, 'stays removed');
  expect(outcome.stdout).toContain('Cluster test lacks etcd2');
  const { diagnosis } = JSON.parse((await lost.agentCommand(['status', '-o', 'json'])).stdout);
  expect(diagnosis).toMatchObject([{ action: { text: expect.stringContaining('member replace etcd2') } }]);
});

test('if a removed node has an unusable host, the command exits with 3', async () => {
  await powerOff(lost);
  await expectNotReplaced('is enrolled as etcd2 in a cluster named test');
  await reinstall(lost);
  await expectNotReplaced('--yes --confirm test', 3, ['--yes']);
  mkdirSync(join(lost.dataDir, 'member'), { recursive: true });
  await expectNotReplaced('contains etcd data');
});

test('a removed member is replaced at a new address, after the others have restarted with a new setting', async () => {
  await reinstall(lost, '127.0.0.3');
  cluster.writeTopology(topologyText().replace('etcd: {', 'etcd: { snapshotCount: 5000,'));
  expect(await stagesOf(...confirmed)).toEqual(['apply', 'replace', 'install', 'bootstrap']);
  await expectThreeMembers();
});

test('a new host takes the name of a node that was removed from the topology', async () => {
  const text = readFileSync(cluster.topologyFile, 'utf8');
  cluster.writeTopology(text.replace(/^.*name: etcd2.*\n/m, ''));
  expectExit(await converge('--remove', 'etcd2', '--yes'), 3, 'restart --pending');
  await reinstall(lost);
  cluster.writeTopology(text);
  expect(await stagesOf(...confirmed)).toEqual(['add-nodes', 'replace', 'install', 'bootstrap']);
  await expectThreeMembers();
});
