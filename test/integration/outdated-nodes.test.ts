/** Hosts that return with an old configuration. The tests share one cluster, and run in order. */
import { execFileSync } from 'node:child_process';
import { readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { pasteCommand } from '../support/advice.js';
import { expectExit } from '../support/expectations.js';
import type { TestNode } from '../support/index.js';
import { readPastRepairs } from '../worlds/loopback/agent-record.js';
import { acceptsTls } from '../worlds/loopback/client-access.js';
import { etcdctl } from '../worlds/loopback/etcd-access.js';
import { powerOff } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { type KeySource, keyFiles, nodeKeys } from '../worlds/loopback/key-copies.js';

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

const apply = () =>
  world.cluster.coordinator(['apply', '-f', world.cluster.topologyFile, '--no-converge', '--yes']);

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

/** Copies the key now, and returns a function that lists the nodes whose etcd accepts the copy. */
async function copyKey({ port, read }: KeySource) {
  const { certificate: cert, key } = await read();
  const accepts = (node: TestNode) =>
    port === 'peer'
      ? acceptsTls(node.peerURL, { ca: node.read('etc', 'peer-ca.pem')!, cert, key })
      : acceptsTls(node.clientURL, { ca: node.read('etc', 'etcd-root-ca.pem')!, cert, key });
  return async (...names: string[]) => {
    const results = await Promise.all(names.map((name) => accepts(world.cluster.node(name))));
    return names.filter((_, at) => results[at]);
  };
}

const copyEtcdKeys = (name: string) =>
  Promise.all(
    nodeKeys(world.cluster.node(name))
      .filter(({ port }) => port !== 'agent')
      .map(copyKey),
  );

test('a host that is reverted to before a certificate renewal heals by itself', async () => {
  await revertAfter(() => world.cluster.must(['certs', 'renew', '--yes']));
  await expectFirst(undefined);
  expect(readPastRepairs(world.cluster.node('etcd2'))).toHaveLength(1);
});

test('a host that is reverted to before a revocation is named, and then rejects the certificate', async () => {
  const { cluster } = world;
  await cluster.must(['certs', 'client', 'app', '--out', join(cluster.dir, 'app')]);
  const accepting = await copyKey(keyFiles('client', join(cluster.dir, 'app'), 'client'));
  await revertAfter(() => cluster.must(['certs', 'revoke', 'app', '--yes']));
  await expect.poll(() => accepting('etcd0', 'etcd1', 'etcd2'), patiently).toEqual(['etcd2']);
  await expectCuredByFirstStep('the revocation lists');
  expect(await accepting('etcd0', 'etcd1', 'etcd2')).toEqual([]);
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

// This test must be last: the agent refuses a fourth repair of etcd2 as flapping.
test('a revoked node key and a removed node stay rejected if a host is reverted to before both', async () => {
  const { cluster } = world;
  const copies = [...(await copyEtcdKeys('etcd1')), ...(await copyEtcdKeys('etcd3'))];
  for (const accepting of copies) expect(await accepting('etcd0')).toEqual(['etcd0']);
  await revertAfter(async () => {
    await cluster.must(['certs', 'revoke', 'node/etcd1', '--yes']);
    cluster.writeTopology(readFileSync(cluster.topologyFile, 'utf8').replace(/.*name: etcd3,.*\n?/, ''));
    await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge', '--remove', 'etcd3', '--yes']);
  });
  await expectFirst('changeMissed');
  for (const accepting of copies) expect(await accepting('etcd0', 'etcd1')).toEqual([]);
});
