/** etcd must not start on a database with damaged pages. The tests share one cluster, and run in order. */

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { rotatingEtcdVersion } from '../support/etcd-binaries.js';
import { findProblem, problemsOf } from '../support/problems.js';
import { describeOutcome } from '../support/programs.js';
import type { TestNode } from '../support/test-node.js';
import { waitFor } from '../support/wait.js';
import { damageDatabase, type pageFaults } from '../worlds/damage/page-faults.js';
import { etcdctl } from '../worlds/loopback/etcd-access.js';
import { powerOff, suspendEtcd } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

const keyCount = 300;
let world: HealingWorld;

beforeAll(async () => {
  world = await HealingWorld.start({ version: rotatingEtcdVersion('3.5.37', '3.3.25', '3.7.5', '3.4.23') });
  const admin = world.admin(world.nodes[0]!);
  const put = (key: string, value: string) =>
    waitFor(`a write of ${key}`, () =>
      admin.put(key, value).then(
        () => true,
        () => false,
      ),
    );
  // At this size, the check runs in a worker.
  for (let at = 0; at < 10; at++) await put(`large/${at}`, 'x'.repeat(500_000));
  await Promise.all(Array.from({ length: keyCount }, (_, at) => put(`keys/${at}`, 'x'.repeat(100))));
  return () => world.close();
});

const databaseIn = (dir: string) => readFileSync(join(dir, 'member', 'snap', 'db'));

async function keysOn(node: TestNode): Promise<number> {
  const listed = await etcdctl(world.cluster, node, ['get', 'keys/', '--prefix', '--keys-only']);
  return listed.split('\n').filter(Boolean).length;
}

async function crashWith(node: TestNode, fault: keyof typeof pageFaults): Promise<Buffer> {
  await suspendEtcd(node);
  const damaged = damageDatabase(node.dataDir, fault);
  await node.killEtcd();
  return damaged;
}

async function bootWith(node: TestNode, fault: keyof typeof pageFaults): Promise<Buffer> {
  await powerOff(node);
  const damaged = damageDatabase(node.dataDir, fault);
  await node.startAgent();
  return damaged;
}

async function expectReplacedUnopened(
  node: TestNode,
  fail: typeof crashWith,
  fault: keyof typeof pageFaults,
): Promise<void> {
  const oldId = await world.memberId(node);
  let damaged: Buffer = Buffer.of();
  const { events } = await world.round(
    async () => {
      damaged = await fail(node, fault);
    },
    { repaired: [node] },
  );
  world.expectRepaired(node, 'rejoinCorrupt', oldId);
  expect(events[node.name]!.join('\n')).toContain('the database is damaged');
  expect(databaseIn(world.quarantinesOfLastRepair(node)[0]!).equals(damaged)).toBe(true);
  expect(await keysOn(node)).toBe(keyCount);
}

test('etcd never opens a database with a stale top page after a crash, and the member is replaced', () =>
  expectReplacedUnopened(world.nodes[0]!, crashWith, 'staleTop'));

test(
  'etcd never opens a database with the bucket list in a leaf after a boot, and the member is replaced',
  { tags: 'extended' },
  () => expectReplacedUnopened(world.nodes[1]!, bootWith, 'bucketListInLeaf'),
);

test('if two of three databases are damaged, status advises recover, which uses the third', async () => {
  const { cluster, nodes } = world;
  const broken = nodes.slice(0, 2);
  await Promise.all(broken.map((node) => crashWith(node, 'zeroedLeaf')));
  for (const node of broken) await world.waitForExplanation(node, 'ignore-damage');
  expect(problemsOf(await cluster.coordinator(['status', '-o', 'json']))[0]).toMatchObject({
    id: 'dataDamaged',
    nodes: broken.map(({ name }) => name),
    action: { command: expect.stringMatching(/ recover$/) },
  });
  const countDoubts = () => broken.map((node) => node.agentLog().split('not known to be sound').length);
  const doubts = countDoubts();
  const recovered = await cluster.coordinator(['recover', '--yes', '--confirm', 'test']);
  expect(recovered.code, describeOutcome(recovered)).toBe(0);
  expect(recovered.stderr.match(/Inspect the data on every node: done/g)).toHaveLength(1);
  await world.waitUntilHealthy(60_000);
  expect(countDoubts(), "the replaced databases' damage is not logged again").toEqual(doubts);
  for (const node of nodes) expect(await keysOn(node)).toBe(keyCount);
});

test('if every database is damaged, none is moved, and the printed override starts etcd without a quorum', async () => {
  const { cluster, nodes } = world;
  // A raised revision counts as a compaction, so the missing revisions must be newer.
  for (let at = 0; at < 30; at++) await etcdctl(cluster, nodes[0]!, ['put', 'later', 'x'.repeat(500)]);
  await cluster.must(['snapshot', 'save', join(cluster.dir, 'good.db')]);
  const damaged = await Promise.all(nodes.map((node) => crashWith(node, 'staleTop')));
  const [node, ...others] = nodes as [TestNode, ...TestNode[]];
  for (const each of nodes) await world.waitForExplanation(each, 'ignore-damage');
  expect(nodes.map((each, at) => databaseIn(each.dataDir).equals(damaged[at]!))).toEqual([true, true, true]);

  const explained = await cluster.coordinator(['explain', node.name, '-o', 'json']);
  const override = findProblem(explained, 'dataDamaged')?.alternatives[0];
  expect(override).toMatchObject({ hosts: [node.name], command: expect.stringMatching(/^touch /) });
  execFileSync('sh', ['-c', override!.command!]);
  await waitFor(
    'etcd to open the database',
    () => !databaseIn(node.dataDir).equals(damaged[0]!),
    60_000,
    200,
  );
  expect(others.flatMap((each) => each.etcdPids())).toEqual([]);
});

test('a good snapshot replaces the damaged databases, and an undo does not start etcd on them', {
  tags: 'extended',
}, async () => {
  const { cluster, nodes } = world;
  const confirmed = ['--yes', '--confirm', 'test'];
  await cluster.must(['restore', join(cluster.dir, 'good.db'), ...confirmed]);
  // The first node has the override.
  const undo = await cluster.coordinator(['restore', 'undo', '--without', nodes[0]!.name, ...confirmed]);
  expect(undo.code, describeOutcome(undo)).toBe(6);
  expect(undo.stderr).toMatch(/is damaged/);
  for (const node of nodes) expect(await keysOn(node)).toBe(keyCount);
});
