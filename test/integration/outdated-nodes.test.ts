/** Hosts that return with an old configuration. The tests share one cluster, and run in order. */
import { execFileSync } from 'node:child_process';
import { readFileSync, renameSync, rmSync } from 'node:fs';
import { beforeAll, expect, test } from 'vitest';
import { pasteCommand } from '../support/advice.js';
import { expectExit } from '../support/expectations.js';
import { readPastRepairs } from '../worlds/loopback/agent-record.js';
import { etcdctl } from '../worlds/loopback/etcd-access.js';
import { powerOff } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

const patiently = { timeout: 120_000, interval: 1_000 };
let world: HealingWorld;

async function firstProblem() {
  const { problems } = JSON.parse((await world.cluster.coordinator(['status', '-o', 'json'])).stdout);
  return problems.find(({ severity }: { severity: string }) => severity !== 'note');
}

const expectFirst = (id: string | undefined) =>
  world.withEventsOnFailure(expect.poll(async () => (await firstProblem())?.id, patiently).toBe(id));

beforeAll(async () => {
  world = await HealingWorld.start({
    nodes: 4,
    initialNodes: 3,
    version: '3.5.30',
    healing: { repairsPerDayMax: '9' },
  });
  return () => world.close();
});

const apply = () => world.cluster.coordinator(['apply', '-f', world.cluster.topologyFile, '--yes']);

/** Takes a VM snapshot of etcd2 before the change, and reverts to it afterward. */
async function revertAfter(change: () => Promise<unknown>) {
  const node = world.cluster.node('etcd2');
  await powerOff(node);
  execFileSync('cp', ['-a', node.dir, `${node.dir}.copy`]);
  await node.startAgent();
  await expectFirst(undefined);
  await change();
  await etcdctl(world.cluster, node, ['put', 'key', 'after the copy']);
  await powerOff(node);
  rmSync(node.dir, { recursive: true });
  renameSync(`${node.dir}.copy`, node.dir);
  await node.startAgent();
}

async function expectCuredByFirstStep(subject: string) {
  await expectFirst('changeMissed');
  const { nodes, detail, action } = await firstProblem();
  expect([nodes, detail]).toEqual([['etcd2'], expect.stringContaining(subject)]);
  expectExit(await pasteCommand(`${action.command} --yes`), 0);
  await expectFirst(undefined);
}

test('a host that is reverted to before a certificate renewal heals by itself', async () => {
  await revertAfter(() => world.cluster.must(['certs', 'renew', '--yes']));
  await expectFirst(undefined);
  expect(readPastRepairs(world.cluster.node('etcd2'))).toHaveLength(1);
});

test('a host that was off during a change is named', async () => {
  const { cluster } = world;
  await powerOff(cluster.node('etcd2'));
  cluster.writeTopology(
    readFileSync(cluster.topologyFile, 'utf8').replace('repairsPerDayMax: 9', 'repairsPerDayMax: 8'),
  );
  await apply();
  await cluster.node('etcd2').startAgent();
  await expectCuredByFirstStep('healing');
});

test('a host that is reverted to before a node was added is named, also by member replace', async () => {
  const { cluster } = world;
  await revertAfter(async () => {
    cluster.writeTopology(cluster.topologyText());
    expectExit(await apply(), 0);
    await cluster.installTokens(['etcd3']);
    await cluster.node('etcd3').startAgent();
    await cluster.must(['bootstrap', '--yes']);
  });
  expectExit(
    await cluster.coordinator(['member', 'replace', 'etcd2', '--yes']),
    6,
    /etcd2 has missed a change/,
  );
  await expectCuredByFirstStep('the nodes');
});
