/** Adding and removing nodes through the topology while a client writes. */
import { readFileSync, renameSync } from 'node:fs';
import { beforeAll, expect, test } from 'vitest';
import {
  describeOutcome,
  expectExit,
  rotatingEtcdVersion,
  type TestNode,
  waitFor,
} from '../support/index.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { expectRetired } from '../worlds/loopback/retirement.js';

let world: HealingWorld;
let all: string;

beforeAll(async () => {
  world = await HealingWorld.start({
    healing: { hang: '1m' },
    version: rotatingEtcdVersion('3.5.30'),
    nodes: 6,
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
  const applied = await cluster.coordinator(['apply', '-f', withNodes(all), '--no-converge']);
  expect(applied.code, describeOutcome(applied)).toBe(0);
  await cluster.installTokens(nodes.map(({ name }) => name));
  await cluster.startAgents(nodes);
  const outcome = await cluster.coordinator(['bootstrap', '--yes'], { timeoutMs: 300_000 });
  expect(outcome.code, describeOutcome(outcome)).toBe(0);
}

test('a one-node cluster restarts only after the outage is confirmed', async () => {
  const { cluster } = world;
  const node = cluster.node('etcd0');
  const pid = await waitFor('the etcd process', () => node.etcdPid());
  expectExit(await cluster.coordinator(['restart']), 2);
  expect(node.etcdPid()).toBe(pid);
  await cluster.must(['restart', '--yes']);
  expect(node.etcdPid()).not.toBe(pid);
});

test('a one-node cluster refuses a restart while its data is missing', async () => {
  const [first] = world.nodes as [TestNode];
  const member = `${first.dataDir}/member`;
  const aside = `${first.dir}/aside`;
  renameSync(member, aside);
  const refused = await world.cluster.coordinator(['restart', '--yes']);
  renameSync(aside, member);
  expect(refused.code, describeOutcome(refused)).toBe(6);
  expect(refused.stderr).toContain('data is missing');
});

test('a node that never joined can have its address corrected and can be removed', async () => {
  const { cluster, nodes } = world;
  const absent = nodes[3]!;
  const file = withNodes([nodes[0]!, absent]);
  expectExit(await cluster.coordinator(['apply', '-f', file, '--no-converge']), 0);
  cluster.writeTopology(readFileSync(file, 'utf8').replace(/(name: etcd3,.* address: )[^,]+/, '$1127.0.0.9'));
  expectExit(await cluster.coordinator(['apply', '-f', file, '--no-converge']), 0);
  expect((await cluster.must(['topology'])).stdout).toContain('127.0.0.9');
  withNodes(nodes.slice(0, 1));
  await cluster.must(['apply', '-f', file, '--no-converge', '--remove', absent.name, '--yes']);
  expectExit(await cluster.coordinator(['status']), 0);
});

test('apply refuses to add a node and change settings at the same time', async () => {
  const { cluster, nodes } = world;
  const file = withNodes(nodes.slice(0, 2));
  cluster.writeTopology(readFileSync(file, 'utf8').replace('etcd: {', 'etcd: { snapshotCount: 5000,'));
  expectExit(
    await cluster.coordinator(['apply', '-f', file, '--no-converge']),
    6,
    'adds nodes and changes others',
  );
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
        await waitFor('a new member', async () => ((await world.list()) ?? []).length > from, 240_000, 200);
        await wipeDataDir(node, 'killed');
      }
      await joined;
    },
    { of: nodes.slice(0, to), repaired: wiped },
  );
}

test('a one-node cluster grows to three nodes without losing a write', () => expectGrowth(1, 3));

test('the cluster grows to five nodes without losing a write, even if a member is wiped meanwhile', () =>
  expectGrowth(3, 5, ['etcd1']));

test('the cluster shrinks to three nodes without losing a write, but only after the members are explicitly removed', async () => {
  const { cluster } = world;
  const { nodes } = cluster;
  const file = withNodes(nodes.slice(0, 3));
  const refused = await cluster.coordinator(['apply', '-f', file, '--no-converge']);
  expect(refused.code, describeOutcome(refused)).toBe(6);
  expect(refused.stderr).toMatch(/etcd3, etcd4 are still members/);
  await world.roundWithoutOutage(
    async () => {
      for (const name of ['etcd3', 'etcd4']) await cluster.must(['member', 'remove', name, '--yes']);
      const status = await cluster.node('etcd3').agentCommand(['status', '-o', 'json']);
      expect(JSON.parse(status.stdout)).toMatchObject({ retired: null });
      await cluster.node('etcd4').terminateAgent();
      await cluster.must(['apply', '-f', file, '--no-converge']);
    },
    { of: nodes.slice(0, 3) },
  );
});

test('a removed node retires, whether its agent was up or down at the time', async () => {
  const { cluster } = world;
  await expectRetired(cluster.node('etcd3'), 'the coordinator');
  await cluster.node('etcd4').startAgent();
  await expectRetired(cluster.node('etcd4'), 'etcd0, etcd1, etcd2');
  expect((await cluster.node('etcd4').agentCommand(['status'])).stdout).toMatch(/^retired +removed from/m);
});

test('a replaced healthy host is removed only after its replacement has joined', async () => {
  const { cluster, nodes } = world;
  const previous = cluster.node('etcd0');
  const joining = cluster.node('etcd5');
  const next = [...nodes.slice(1, 3), joining];
  const refused = await cluster.coordinator(['apply', '-f', withNodes(next), '--no-converge']);
  expect(refused.code, describeOutcome(refused)).toBe(6);
  expect(refused.stderr).toMatch(/next: .* topology +# shows the current topology/);
  expect(refused.stderr).toMatch(
    /or, to remove etcd0 from the cluster: .* apply -f \S+ --no-converge --remove etcd0/,
  );
  const applied = await cluster.coordinator([
    'apply',
    '-f',
    withNodes(next),
    '--no-converge',
    '--remove',
    previous.name,
  ]);
  expect(applied.code, describeOutcome(applied)).toBe(0);
  expect(applied.stderr).toContain('etcd0 will be removed after');
  expect((await cluster.must(['topology'])).stdout).toMatch(/name: etcd0\b/);
  // Applying the same file again does not require --remove a second time.
  const rerun = await cluster.coordinator(['apply', '-f', withNodes(next), '--no-converge']);
  expect(rerun.stderr).toContain('etcd0 will be removed after');
  // The removed nodes' agents have been running since the previous test, and must not have rejoined.
  expect(await waitFor('the member list', () => world.list())).toHaveLength(3);
  for (const node of nodes.slice(3, 5)) await node.terminateAgent();
  await world.roundWithoutOutage(
    async () => {
      await cluster.installTokens([joining.name]);
      await joining.startAgent();
      const outcome = await cluster.coordinator(['bootstrap', '--yes'], { timeoutMs: 300_000 });
      expect(outcome.code, describeOutcome(outcome)).toBe(0);
      expect(outcome.stderr).toContain('etcd0 has left the cluster');
    },
    { of: next },
  );
  const members = await waitFor('the member list', () => world.list(next));
  expect(members.map(({ name }) => name).sort()).toEqual(['etcd1', 'etcd2', 'etcd5']);
  await expectRetired(previous, 'the coordinator');
  expect((await cluster.must(['topology'])).stdout).not.toMatch(/name: etcd0\b/);
  expectExit(await cluster.coordinator(['status']), 0);
  expectExit(
    await cluster.coordinator(['apply', '-f', withNodes(next), '--no-converge', '--dry-run', '--exit-code']),
    0,
  );
});
