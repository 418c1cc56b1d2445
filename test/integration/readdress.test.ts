/** `coordinator apply` after all hosts have changed addresses and the cluster has lost quorum. */

import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { expect, test } from 'vitest';
import { pasteCommand } from '../support/advice.js';
import { clusterForTest, expectExit, rotatingEtcdVersion, type TestCluster } from '../support/index.js';
import { interruptAt } from '../support/interruption.js';
import { rotatingSample } from '../support/rotation.js';
import { needs } from '../tools/needs.js';
import { loseAddresses, powerOff } from '../worlds/loopback/faults.js';
import { BackgroundWriter } from '../worlds/loopback/writer.js';

const confirmed = ['--yes', '--confirm', 'test'];
const longTimeout = { timeoutMs: 300_000 };
const phases = [
  'Issue certificates',
  'Pause the agents',
  'Stop etcd',
  'Take a snapshot',
  'Restore the snapshot',
  'Start etcd',
];

test('three hosts with new addresses keep every acknowledged write, even if the command is killed', async (context) => {
  const cluster = await clusterForTest(context, { version: rotatingEtcdVersion('3.5.30') });
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);
  const writer = await BackgroundWriter.start(cluster, 'key/');
  // The first node falls behind, so it must not be the source.
  await powerOff(cluster.nodes[0]!);
  await writer.waitForWrites(10);
  await cluster.killEverything();
  const { acknowledged } = await writer.stop();
  const apply = await loseAddresses(cluster, context);

  const advice = /new addresses.* apply -f/;
  expect((await cluster.coordinator(['status'])).stdout).toMatch(advice);
  expect((await cluster.coordinator(['recover', '--dry-run'])).stderr).toMatch(advice);
  const configuration = () => [
    cluster.record(),
    ...cluster.nodes.map((node) => node.read('etc', 'etcd.pem')),
  ];
  const before = configuration();
  expect((await cluster.must([...apply, '--dry-run'], longTimeout)).stdout).toContain('most up-to-date');
  expectExit(await cluster.coordinator([...apply, '--yes'], longTimeout), 2);
  expect(configuration()).toEqual(before);

  for (const phase of rotatingSample(phases, 6)) await killAt(cluster, [...apply, ...confirmed], phase);
  await cluster.must([...apply, ...confirmed], longTimeout);

  for (const node of cluster.nodes) {
    const keys = (await cluster.etcdctl(['get', 'key/', '--prefix', '--keys-only'], [node])).stdout.split(
      '\n',
    );
    expect(acknowledged.filter((key) => !keys.includes(key))).toEqual([]);
  }
  await expectMoved(cluster);
});

test('a single host with a new address keeps its keys and their history', async (context) => {
  const cluster = await clusterForTest(context, { nodes: 1 });
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);
  const { header } = JSON.parse((await cluster.etcdctl(['put', 'key', 'first', '-w', 'json'])).stdout);
  expectExit(await cluster.etcdctl(['put', 'key', 'second']), 0);
  const converge = [...(await loseAddresses(cluster, context)), '--converge'];
  expectExit(await cluster.coordinator([...converge, '--yes'], longTimeout), 2, '--confirm test');
  await killAt(cluster, [...converge, ...confirmed], 'Restore the snapshot');
  await cluster.must([...converge, ...confirmed], longTimeout);
  expect((await cluster.etcdctl(['get', 'key'])).stdout).toBe('key\nsecond\n');
  expect((await cluster.etcdctl(['get', 'key', `--rev=${header.revision}`])).stdout).toBe('key\nfirst\n');
  await expectMoved(cluster);
});

test('if a host is lost halfway, the other two finish at their new addresses', async (context) => {
  const cluster = await clusterForTest(context, { version: rotatingEtcdVersion('3.4.23') });
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);
  expectExit(await cluster.etcdctl(['put', 'key', 'value']), 0);
  await killAt(cluster, [...(await loseAddresses(cluster, context)), ...confirmed], 'Restore the snapshot');
  await powerOff(cluster.node('etcd2'));
  expectExit(
    await cluster.coordinator(['restore', 'undo', '--without', 'etcd2', ...confirmed], longTimeout),
    3,
  );
  expect((await cluster.etcdctl(['get', 'key'], cluster.nodes.slice(0, 2))).stdout).toBe('key\nvalue\n');
});

async function killAt(cluster: TestCluster, args: readonly string[], phase: string): Promise<void> {
  const { signal, stderr } = await interruptAt(cluster, args, phase, 'SIGKILL', longTimeout);
  expect(signal, stderr).toBe('SIGKILL');
}

async function expectMoved(cluster: TestCluster): Promise<void> {
  const members = await cluster.etcdctl(['member', 'list']);
  for (const { peerURL } of cluster.nodes) expect(members.stdout).toContain(peerURL);
  expect((await cluster.must(['topology'])).stdout).toBe(readFileSync(cluster.topologyFile, 'utf8'));
  await cluster.must(['status']);
  await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge', '--dry-run', '--exit-code']);
}

test.runIf(needs('etcd 3.5.16'))(
  'if etcd cannot store a new address, the printed commands rejoin a host that has already moved',
  async (context) => {
    const cluster = await clusterForTest(context, { version: '3.5.16' });
    await cluster.prepare();
    expectExit(await cluster.bootstrap(), 0);
    const node = cluster.nodes[2]!;
    await powerOff(node);
    const blocker = createServer((socket) => socket.destroy()).listen(node.ports.peer, node.address);
    context.onTestFinished(() => void blocker.close());
    node.address = '127.0.0.23';
    node.configure({});
    await node.startAgent();
    cluster.writeTopology(cluster.topologyText());

    const refused = await cluster.coordinator([
      'apply',
      '-f',
      cluster.topologyFile,
      '--no-converge',
      '--yes',
    ]);
    expectExit(refused, 6, 'member remove etcd2');
    for (const command of /next: +(.*)/.exec(refused.stderr)![1]!.split('; '))
      expectExit(await pasteCommand(`${command} --yes`), 0);
    expect((await cluster.must(['status'])).stdout).toMatch(/^etcd2 .* healthy .*127\.0\.0\.23/m);
  },
);
