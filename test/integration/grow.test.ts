/** Adding and removing nodes through the topology while a client writes. */
import { readFileSync, renameSync } from 'node:fs';
import { beforeAll, expect, test } from 'vitest';
import {
  describeOutcome,
  expectExit,
  rotatingEtcd,
  sleep,
  type TestNode,
  waitFor,
} from '../support/index.js';
import { wipe } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

let world: HealingWorld;
let all: string;

beforeAll(async () => {
  world = await HealingWorld.start({
    version: rotatingEtcd('3.5.30'),
    nodes: 10,
    initialNodes: 1,
    arrange: ({ topologyFile }) => {
      all = readFileSync(topologyFile, 'utf8');
    },
  });
  return () => world.close();
});

/** Writes a topology with only these nodes, and returns its path. */
function withNodes(kept: readonly TestNode[]): string {
  const names = world.nodes.filter((node) => !kept.includes(node)).map(({ name }) => name);
  world.cluster.writeTopology(
    all
      .split('\n')
      .filter((line) => !names.some((name) => line.includes(`name: ${name},`)))
      .join('\n'),
  );
  return world.cluster.topologyFile;
}

/** Adds `nodes` to the cluster. `all` lists every node of the resulting topology. */
async function join(nodes: readonly TestNode[], all: readonly TestNode[]): Promise<void> {
  const { cluster } = world;
  const applied = await cluster.coordinator(['apply', '-f', withNodes(all)]);
  expect(applied.code, describeOutcome(applied)).toBe(0);
  await cluster.installTokens(nodes.map(({ name }) => name));
  for (const node of nodes) await node.startAgent();
  const outcome = await cluster.coordinator(['bootstrap', '--yes'], { timeoutMs: 180_000 });
  expect(outcome.code, describeOutcome(outcome)).toBe(0);
}

/** Each restart causes an outage, so no client writes during this check. */
async function expectRestartWithOutage(nodes: readonly TestNode[]): Promise<void> {
  const pids = nodes.map((node) => node.etcdPid());
  const { cluster } = world;
  expectExit(await cluster.coordinator(['restart']), 2);
  expect(nodes.map((node) => node.etcdPid())).toEqual(pids);
  expectExit(await cluster.coordinator(['restart', '--yes'], { timeoutMs: 120_000 }), 0);
  for (const [at, node] of nodes.entries()) expect(node.etcdPid()).not.toBe(pids[at]);
  expectExit(await cluster.coordinator(['status']), 0);
}

test('a one-node cluster restarts only after the outage is confirmed', () =>
  expectRestartWithOutage(world.nodes.slice(0, 1)));

test('a one-node cluster refuses a restart while its data is missing', async () => {
  const [first] = world.nodes as [TestNode];
  const [member, aside] = [`${first.dataDir}/member`, `${first.dir}/aside`];
  renameSync(member, aside);
  const refused = await world.cluster.coordinator(['restart', '--yes']);
  renameSync(aside, member);
  expect(refused.code, describeOutcome(refused)).toBe(6);
  expect(refused.stderr).toContain('data is missing');
});

async function expectGrowth(from: number, to: number, names: readonly string[] = []): Promise<void> {
  const { nodes } = world;
  const wiped = nodes.filter(({ name }) => names.includes(name));
  // etcd 3.3 has no learners: a new member counts towards the quorum before it runs.
  const losesQuorum = world.cluster.binaries.version.startsWith('3.3.') && (from === 1 || wiped.length > 0);
  await world[losesQuorum ? 'round' : 'roundWithoutOutage'](
    async () => {
      const joined = join(nodes.slice(from, to), nodes.slice(0, to));
      for (const node of wiped) {
        // This wait also covers starting the agents and the bootstrap's checks.
        await waitFor('a new member', async () => (await world.list())!.length > from, 240_000, 50);
        await wipe(node, 'killed');
      }
      await joined;
    },
    { of: nodes.slice(0, to), repaired: wiped },
  );
  expectExit(await world.cluster.coordinator(['status']), 0);
}

test('a one-node cluster grows to three nodes without losing a write', () => expectGrowth(1, 3));

test('a node that never joined can have its address corrected and can be removed', async () => {
  const { cluster, nodes } = world;
  const absent = nodes[3]!;
  const file = withNodes(nodes.slice(0, 4));
  expectExit(await cluster.coordinator(['apply', '-f', file]), 0);
  cluster.writeTopology(readFileSync(file, 'utf8').replace(/(name: etcd3,.* address: )[^,]+/, '$1127.0.0.9'));
  expectExit(await cluster.coordinator(['apply', '-f', file]), 0);
  expect((await cluster.must(['topology'])).stdout).toContain('127.0.0.9');
  withNodes(nodes.slice(0, 3));
  await cluster.must(['apply', '-f', file, '--remove', absent.name, '--yes']);
  expectExit(await cluster.coordinator(['status']), 0);
});

test('the cluster grows to five nodes while a member is wiped, without losing a write', () =>
  expectGrowth(3, 5, ['etcd1']));

test('apply refuses to add a node and change settings at the same time', async () => {
  const { cluster } = world;
  const text = readFileSync(withNodes(world.nodes.slice(0, 5)), 'utf8');
  const [line = ''] = text.split('\n').filter((each) => each.includes('name: etcd4,'));
  const added = line.replace('name: etcd4,', 'name: etcd5,').replace(/127\.0\.0\.1/g, '127.0.0.9');
  const changed = text.replace(line, `${line}\n${added}`).replace('etcd: {', 'etcd: { snapshotCount: 5000,');
  cluster.writeTopology(changed);
  const refused = await cluster.coordinator(['apply', '-f', cluster.topologyFile]);
  expect(refused.code, describeOutcome(refused)).toBe(6);
  expect(refused.stderr).toMatch(/adds nodes and changes others/);
});

test('apply drops a node only after its member was explicitly removed', async () => {
  const { cluster } = world;
  const { nodes } = cluster;
  const file = withNodes(nodes.slice(0, 3));
  const refused = await cluster.coordinator(['apply', '-f', file]);
  expect(refused.code, describeOutcome(refused)).toBe(6);
  expect(refused.stderr).toMatch(/etcd3, etcd4 are still members/);
  await world.roundWithoutOutage(
    async () => {
      for (const name of ['etcd3', 'etcd4']) await cluster.must(['member', 'remove', name, '--yes']);
      await cluster.must(['apply', '-f', file]);
    },
    { of: nodes.slice(0, 3) },
  );
  // The removed nodes' agents are still running and see the newer generations.
  await sleep(8_000);
  expect(await world.list(nodes.slice(0, 3))).toHaveLength(3);
  expectExit(await cluster.coordinator(['status']), 0);
});

test('the cluster moves from three hosts to three others while clients write', async () => {
  const { cluster, nodes } = world;
  const [previous, next] = [nodes.slice(0, 3), nodes.slice(5, 8)];
  await world.roundWithoutOutage(
    async () => {
      await join(next, [...previous, ...next]);
      for (const { name } of previous) await cluster.must(['member', 'remove', name, '--yes']);
      await cluster.must(['apply', '-f', withNodes(next)]);
    },
    { of: next },
  );
  expectExit(await cluster.coordinator(['status']), 0);
});

test('a replaced healthy host is removed only after its replacement has joined', async () => {
  const { cluster, nodes } = world;
  const [previous, joining] = [nodes[5]!, nodes[8]!];
  const next = nodes.slice(6, 9);
  const refused = await cluster.coordinator(['apply', '-f', withNodes(next)]);
  expect(refused.code, describeOutcome(refused)).toBe(6);
  expect(refused.stderr).toMatch(/next: .* apply -f \S+ --remove etcd5/);
  const applied = await cluster.coordinator(['apply', '-f', withNodes(next), '--remove', previous.name]);
  expect(applied.code, describeOutcome(applied)).toBe(0);
  expect(applied.stderr).toContain('etcd5 will be removed after');
  expect((await cluster.must(['topology'])).stdout).toMatch(/name: etcd5\b/);
  // Applying the same file again does not require --remove a second time.
  const again = await cluster.coordinator(['apply', '-f', withNodes(next)]);
  expect(again.stderr).toContain('etcd5 will be removed after');
  await world.roundWithoutOutage(
    async () => {
      await cluster.installTokens([joining.name]);
      await joining.startAgent();
      const outcome = await cluster.coordinator(['bootstrap', '--yes'], { timeoutMs: 180_000 });
      expect(outcome.code, describeOutcome(outcome)).toBe(0);
      expect(outcome.stderr).toContain('etcd5 has left the cluster');
    },
    { of: next },
  );
  expect((await world.list(next))?.map(({ name }) => name).sort()).toEqual(['etcd6', 'etcd7', 'etcd8']);
  expect((await cluster.must(['topology'])).stdout).not.toMatch(/name: etcd5\b/);
  expectExit(await cluster.coordinator(['status']), 0);
  expectExit(await cluster.coordinator(['apply', '-f', withNodes(next), '--dry-run', '--exit-code']), 0);
});

test('a replaced dead host is removed immediately, before its replacement joins', async () => {
  const { cluster, nodes } = world;
  const [dead, joining] = [nodes[6]!, nodes[9]!];
  const next = nodes.slice(7);
  await dead.terminateAgent();
  await dead.killEtcd();
  await world.roundWithoutOutage(
    async () => {
      await cluster.must(['apply', '-f', withNodes(next), '--remove', dead.name, '--yes']);
      expect((await cluster.must(['topology'])).stdout).not.toMatch(/name: etcd6\b/);
      await cluster.installTokens([joining.name]);
      await joining.startAgent();
      await cluster.must(['bootstrap', '--yes'], { timeoutMs: 180_000 });
    },
    { of: next },
  );
  expectExit(await cluster.coordinator(['status']), 0);
});

test('a two-member cluster restarts only after the outage is confirmed', async () => {
  await world.cluster.must(['member', 'remove', 'etcd7', '--yes']);
  await expectRestartWithOutage(world.nodes.slice(8));
});
