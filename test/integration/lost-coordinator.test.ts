/** The state directory is lost and there is no export. A new coordinator adopts the running cluster. */

import { copyFileSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { connectEtcd, type EtcdError } from '@etcd-agent/etcd';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { isPlanted } from '../support/foreign-files.js';
import {
  expectExit,
  mountSmallDisk,
  rotatingEtcdVersion,
  type SmallDisk,
  type TestNode,
  waitFor,
} from '../support/index.js';
import { ManualPage } from '../support/manual/page.js';
import { needs } from '../tools/needs.js';
import { eventLines, readPastRepairs } from '../worlds/loopback/agent-record.js';
import { type EtcdCredentials, requestV2 } from '../worlds/loopback/etcd-access.js';
import { powerOff, wipeDataDir } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { expectWithdrawn, nodeKeys } from '../worlds/loopback/key-copies.js';
import { BackgroundWriter } from '../worlds/loopback/writer.js';

let world: HealingWorld;
let walDisk: SmallDisk | undefined;
let writer: BackgroundWriter;
/** The connection options, with the credentials copied from a host. */
let connection: string[];

const version = rotatingEtcdVersion('3.5.30');
const canMountWal = needs('root');
const hasV2 = version < '3.6';

const path = (...names: string[]) => join(world.cluster.dir, ...names);

beforeAll(async () => {
  world = await HealingWorld.start({
    version,
    arrange(cluster) {
      let text = `${readFileSync(cluster.topologyFile, 'utf8')}snapshots: { every: 7h }\n`;
      const options = `initial-election-tick-advance: false${hasV2 ? ', enable-v2: true' : ''}`;
      text = text.replace('etcd: {', `$& options: { ${options} },`);
      if (canMountWal) {
        const { dir, dataDir } = cluster.node('etcd1');
        walDisk = mountSmallDisk(join(dir, 'wal'), '1g', (why) => expect.fail(why));
        text = text.replace(`dataDir: ${dataDir}`, `$&, walDir: ${join(dir, 'wal')}`);
      }
      cluster.writeTopology(text);
    },
  });
  const { cluster } = world;
  for (const name of ['app', 'revoked']) await cluster.must(['certs', 'client', name, '--out', path(name)]);
  await cluster.must(['certs', 'revoke', 'revoked', '--yes']);
  for (const words of ['user add app --no-password', 'role add root', 'user grant-role app root'])
    expectExit(await cluster.etcdctl(words.split(' ')), 0);
  if (hasV2) expect(await requestV2(cluster, cluster.nodes[0]!, 'PUT', 'flannel')).toBe(201);
  await cluster.must(['auth', 'enable', '--yes']);
  writer = await BackgroundWriter.start(cluster, 'app/', cluster.nodes, credentialsOf('app'));
  renameSync(cluster.stateDir, path('lost'));
});

afterAll(async () => {
  await writer?.stop();
  await world?.cluster.killEverything();
  walDisk?.unmount();
  await world?.close();
});

test("after the coordinator is lost, an agent's etcd client certificate is enough to inspect the cluster and create a new state", async () => {
  const { cluster, nodes } = world;
  expect((await cluster.coordinator(['status'])).stderr).toContain('docs/guides/lost-coordinator.md');
  const copies = {
    '--cacert': 'certificates/etcd-root-ca.pem',
    '--cert': 'certificates/etcd-client.pem',
    '--key': 'keys/etcd-client-key.pem',
  };
  const fetchCredentials = new ManualPage('docs/guides/lost-coordinator.md').step('mkdir -m 700 rescue').text;
  connection = ['--endpoints', nodes[0]!.clientURL];
  for (const [option, file] of Object.entries(copies)) {
    expect(fetchCredentials).toContain(file);
    copyFileSync(join(nodes[0]!.stateDir, file), path(`copy${option}`));
    connection.push(option, path(`copy${option}`));
  }
  await cluster.must(['adopt', 'inspect', ...connection, '--write', cluster.topologyFile, '--force']);
  // A client cannot see the agents' ports, which are not the default ones on the loopback interface.
  let text = readFileSync(cluster.topologyFile, 'utf8').replace(/^ +agentPort: .*\n/gm, '');
  for (const { name, ports } of nodes)
    text = text.replace(`- name: ${name}\n`, `$&    agentPort: ${ports.agent}\n`);
  cluster.writeTopology(text);
  await cluster.must(['init', '-f', cluster.topologyFile]);
});

test('an enrolled agent refuses a different coordinator unless it is enrolled with --replace-coordinator', async () => {
  const { cluster } = world;
  const node = world.nodes[0]!;
  const identity = node.read('agent', 'identity.json');
  expect(identity).toBeDefined();
  expectExit(await enrol(node), 1, '--replace-coordinator');
  // With the same cluster name, only the agent can tell that the coordinator is a different one.
  const sameName = { stateDir: path('same-name') };
  await cluster.must(['init', '-f', path('lost', 'cluster.yaml')], sameName);
  await node.installJoinToken((await cluster.must(['token', node.name], sameName)).stdout);
  const { code, stdout, stderr } = await cluster.coordinator(['check'], sameName);
  expect(code).not.toBe(0);
  expect(stdout + stderr).toContain('--replace-coordinator');
  expect(node.read('agent', 'identity.json')).toBe(identity);
});

test('enrolling agents with a new coordinator leaves etcd running, and repairs wait until every agent is re-enrolled', async () => {
  const { cluster } = world;
  const [first, second, third] = world.nodes as [TestNode, TestNode, TestNode];
  const pids = cluster.etcdPids();
  const identity = first.read('agent', 'identity.json');
  await reenrol(first, second);
  expect(cluster.etcdPids()).toEqual(pids);
  const kept = readdirSync(first.stateDir).filter((name) => name.startsWith('identity.previous-'));
  expect(kept.map((name) => first.read('agent', name))).toEqual([identity]);

  await powerOff(second);
  await second.startAgent();
  await world.waitUntilHealthy(120_000);

  await wipeDataDir(first, 'killed');
  await world.withEventsOnFailure(
    waitFor(
      'the repair to wait',
      () => eventLines(first).some((line) => line.includes('new coordinator')),
      120_000,
    ),
  );
  expect(readPastRepairs(first)).toEqual([]);
  await reenrol(third);
  await world.withEventsOnFailure(waitFor('the repair', () => readPastRepairs(first).length === 1, 120_000));
  await world.waitUntilHealthy(120_000);
});

test('the previous coordinator cannot reach any agent', async () => {
  const { stdout } = await world.cluster.coordinator(['status', '-o', 'json'], { stateDir: path('lost') });
  const { agents } = JSON.parse(stdout) as { agents: { connected: boolean }[] };
  expect(agents.map(({ connected }) => connected)).toEqual([false, false, false]);
});

test("adopt undo restores a node's previous configuration files after a new coordinator took it over with adopt take", async () => {
  const { cluster } = world;
  const node = cluster.node('etcd0');
  const files = () => [
    node.read('agent', 'member-spec.json'),
    ...readdirSync(node.confDir)
      .filter((name) => !isPlanted(name))
      .map((name) => readFileSync(join(node.confDir, name), 'hex')),
  ];
  const before = files();
  await adopt('take', node.name);
  expect(files()).not.toEqual(before);
  await adopt('undo');
  expect(files()).toEqual(before);
  await world.waitUntilHealthy(120_000);
});

test('a new coordinator that takes over with adopt take and adopt finish keeps the member IDs, settings and certificate revocations', async () => {
  const { cluster, nodes } = world;
  const kept = async (node: TestNode) => {
    const { etcd, healing, snapshots } = JSON.parse(node.read('agent', 'member-spec.json')!);
    const certificates = ['etcd.pem', 'peer.pem'].map((name) =>
      readFileSync(join(node.confDir, name), 'utf8'),
    );
    return { etcd, healing, snapshots, certificates, id: await world.memberId(node) };
  };
  const before = await Promise.all(nodes.map(kept));
  await adopt('take');
  await cluster.must(['adopt', 'finish', '--yes']);
  expect(await Promise.all(nodes.map(kept))).toEqual(before);
  const status = JSON.parse((await cluster.must(['status', '-o', 'json'])).stdout);
  expect(status.rewrittenFiles).toEqual([]);
  expect(nodes[0]!.confValue('ETCD_INITIAL_ELECTION_TICK_ADVANCE')).toBe('false');
  const hardening = async () =>
    JSON.parse((await cluster.must(['status', '-o', 'json'])).stdout).hardening.map(
      ({ id }: { id: string }) => id,
    );
  expect(status.hardening).not.toEqual([]);
  if (hasV2) {
    expect((await hardening()).slice(-2)).toEqual(['v2Keys', 'v2Api']);
    expect(await requestV2(cluster, nodes[0]!, 'DELETE', 'flannel')).toBe(200);
    expect(await hardening()).not.toContain('v2Keys');
  }

  const node = cluster.node('etcd1');
  await wipeDataDir(node, 'killed');
  await world.withEventsOnFailure(waitFor('the repair', () => readPastRepairs(node).length === 1, 120_000));
  await world.waitUntilHealthy(120_000);
  for (const { clientURL: endpoint } of nodes) {
    const revoked = await connectEtcd({ endpoint, ...credentialsOf('revoked'), deadlineMs: 2_000 });
    // Without the revocation, etcd would answer and deny the request.
    const kind = await revoked.put('key', 'value').catch((error: EtcdError) => error.kind);
    revoked.close();
    expect(['unreachable', 'tls']).toContain(kind);
  }
  await writer.waitForWrites(2 * nodes.length);
  const written = await writer.stop();
  expect(written.refusals.permissionDenied).toBeUndefined();
  await world.expectWritesKept(written);
});

test('revoking an adopted node withdraws the keys that the coordinator certified, and reports the kept certificate', async () => {
  const { cluster } = world;
  const [server, ...others] = nodeKeys(cluster.node('etcd0'));
  const kept = await server!.read();
  await expectWithdrawn(cluster, others, async () => {
    expectExit(
      await cluster.coordinator(['certs', 'revoke', 'node/etcd0', '--yes'], { timeoutMs: 180_000 }),
      3,
      'before its adoption',
    );
  });
  expect(await server!.read()).toEqual(kept);
});

function adopt(...words: string[]) {
  return world.cluster.must(['adopt', ...words, ...connection, '--yes'], {
    cwd: world.cluster.dir,
    timeoutMs: 180_000,
  });
}

async function enrol(node: TestNode, ...options: string[]) {
  const { stdout } = await world.cluster.must(['token', node.name]);
  return node.agentCommand(['enrol', '--token-file', '-', ...options], { stdin: stdout });
}

/** The coordinator completes the enrolment when it next connects. */
async function reenrol(...nodes: TestNode[]): Promise<void> {
  for (const node of nodes) expectExit(await enrol(node, '--replace-coordinator'), 0);
  await world.cluster.coordinator(['adopt', 'inspect', ...connection]);
}

function credentialsOf(application: string): EtcdCredentials {
  const text = (name: string) => readFileSync(path(application, name), 'utf8');
  return { ca: text('ca.pem'), cert: text('client.pem'), key: text('client-key.pem') };
}
