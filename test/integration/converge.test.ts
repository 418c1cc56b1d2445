/** `apply` with real agents and etcd. test/hosts/readme.test.ts covers real ssh and package installation. */

import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { beforeAll, expect, test } from 'vitest';
import {
  describeOutcome,
  etcdArchive,
  expectExit,
  fingerprintDirectory,
  type ProgramOutcome,
  type TestCluster,
  testCluster,
} from '../support/index.js';
import { mockSsh } from '../support/mock-ssh.js';
import { rotatingSample } from '../support/rotation.js';
import { powerOff } from '../worlds/loopback/faults.js';
import { expectRetired, movedDataDirs } from '../worlds/loopback/retirement.js';

interface Converge {
  readonly outcome: string;
  readonly changed: boolean;
  readonly stages: readonly { readonly name: string; readonly status: string }[];
}

let cluster: TestCluster;
let env: Record<string, string>;
let fullText: string;
let nodes: readonly string[];
const installs = new Map<string, string>();

beforeAll(async () => {
  cluster = await testCluster({ nodes: 5, version: '3.5.16' });
  env = mockSsh(cluster);
  fullText = readFileSync(cluster.topologyFile, 'utf8');
  for (const node of cluster.nodes) node.configure({ etcdBinary: 'auto' });
  for (const version of ['3.5.16', '3.5.30', '3.3.25'] as const) {
    const { file, sha256 } = etcdArchive(cluster.dir, version);
    installs.set(version, `install: { from: file, file: "${file}", sha256: "${sha256}" },`);
  }
  return () => cluster.close();
});

function edit(numbers: readonly number[], version: string, settings = ''): void {
  nodes = numbers.map((number) => `etcd${number}`);
  const lines = fullText
    .split('\n')
    .filter((line) => !line.startsWith('  - ') || nodes.some((name) => line.includes(`name: ${name},`)));
  cluster.writeTopology(lines.join('\n').replace('etcd: {', `etcd: { ${installs.get(version)} ${settings}`));
}

function start(more: readonly string[], stateDir = cluster.stateDir) {
  const hosts = nodes.flatMap((name) => ['--host', `${name}=${name}`]);
  const args = ['apply', '-f', cluster.topologyFile, '-o', 'json', ...hosts, ...more];
  return cluster.startCoordinator(args, { env, stateDir, cwd: cluster.dir, timeoutMs: 400_000 });
}

const converge = (...more: string[]) => start(more).ended;

function documentOf(outcome: ProgramOutcome, code = 0): Converge {
  expectExit(outcome, code);
  return JSON.parse(outcome.stdout) as Converge;
}

const stagesOf = ({ stages }: Converge) => stages.map(({ name }) => name);

/** Kills the command when it prints a line that starts with a prefix. The rotation selects the prefixes. */
async function killAt(prefixes: readonly string[], ...more: string[]): Promise<void> {
  for (const prefix of rotatingSample(prefixes, Math.min(prefixes.length, 4))) {
    const running = start(['--yes', ...more]);
    running.onLine((line) => {
      if (line.startsWith(prefix)) running.kill('SIGKILL');
    });
    const outcome = await running.ended;
    expect(outcome.signal, `${prefix}: ${describeOutcome(outcome)}`).toBe('SIGKILL');
  }
}

async function expectConverged(version: string, ...more: string[]): Promise<void> {
  const before = [fingerprintDirectory(cluster.stateDir), cluster.etcdPids()];
  expect(documentOf(await converge(...more))).toMatchObject({
    outcome: 'nothingToDo',
    changed: false,
    stages: [],
  });
  expect([fingerprintDirectory(cluster.stateDir), cluster.etcdPids()]).toEqual(before);
  const { members } = JSON.parse((await cluster.must(['status', '-o', 'json'])).stdout) as {
    members: { name: string; health: string; version: string }[];
  };
  expect(members.map((each) => `${each.name} ${each.health} ${each.version}`).sort()).toEqual(
    nodes.map((name) => `${name} healthy ${version}`),
  );
}

test('apply rejects the options of the other stages together with --no-converge or --no-restart', async () => {
  const apply = ['apply', '-f', cluster.topologyFile];
  expectExit(
    await cluster.coordinator([...apply, '--no-converge', '--package', 'a.deb']),
    2,
    'cannot be used',
  );
  expectExit(await cluster.coordinator([...apply, '--no-restart', '--parallel', '10']), 2, 'cannot be used');
  expectExit(await cluster.coordinator([...apply, '--converge', '--no-restart']), 2, '--no-restart');
});

test('creates no state directory after a refusal, in a dry run or without confirmation', async () => {
  edit([0], '3.5.16');
  expectExit(await converge('--yes'), 6, '--package');
  const first = cluster.node('etcd0');
  await first.startAgent();
  const foreign = createServer((socket) => socket.destroy()).listen(first.ports.client, first.address);
  await once(foreign, 'listening');
  const refused = await converge('--yes');
  await once(foreign.close(), 'close');
  expectExit(refused, 6, String(first.ports.client));
  const planned = documentOf(await converge('--dry-run', '--exit-code'), 8);
  expect([planned.changed, stagesOf(planned)]).toEqual([
    true,
    ['init', 'backup-key', 'install', 'bootstrap'],
  ]);
  expectExit(await converge(), 2, '--yes');
  expect(existsSync(cluster.stateDir)).toBe(false);
});

test('apply creates a cluster despite being killed, and a second run changes nothing', async () => {
  await killAt(['Create the CAs', 'Install etcd-agent', 'Install etcd on', 'Configure ', 'Start etcd']);
  expect(documentOf(await converge('--yes'))).toMatchObject({ outcome: 'done', changed: true });
  await expectConverged('3.5.16');
  expectExit(await cluster.etcdctl(['put', 'key', 'value'], [cluster.node('etcd0')]), 0);
});

test('apply changes no setting if the same topology adds a node whose agent cannot be installed', async () => {
  const before = fingerprintDirectory(cluster.stateDir);
  edit([0, 1], '3.5.16', 'snapshotCount: 5000,');
  expectExit(await converge('--yes'), 6, '--package');
  expect(fingerprintDirectory(cluster.stateDir)).toEqual(before);
  await cluster.node('etcd1').startAgent();
});

test('apply changes no setting if the same topology requests an unsupported etcd downgrade', async () => {
  const before = fingerprintDirectory(cluster.stateDir);
  edit([0, 1], '3.3.25', 'snapshotCount: 5000,');
  expectExit(await converge('--yes'), 6, 'downgrade');
  expect(fingerprintDirectory(cluster.stateDir)).toEqual(before);
});

test('apply changes a setting, upgrades etcd and adds a node under one plan, despite being killed', async () => {
  edit([0, 1], '3.5.30', 'snapshotCount: 5000,');
  const first = cluster.node('etcd0');
  const files = () => [
    fingerprintDirectory(cluster.stateDir),
    readdirSync(first.dir, { recursive: true }).filter((name) => name.includes('3.5.30')),
  ];
  const before = files();
  const planned = documentOf(await converge('--dry-run'));
  expect(stagesOf(planned)).toEqual(['apply', 'upgrade', 'add-nodes', 'install', 'bootstrap']);
  expect(files()).toEqual(before);

  await killAt(['Stage 2 of 5', 'Restart etcd0', 'Install etcd-agent', 'Wait until all members']);
  expect(documentOf(await converge('--yes')).changed).toBe(true);
  await expectConverged('3.5.30');
  expect(files()).not.toEqual(before);
  for (const name of nodes) expect(cluster.node(name).confValue('ETCD_SNAPSHOT_COUNT')).toBe('5000');
  expect((await cluster.etcdctl(['get', 'key'], [cluster.node('etcd1')])).stdout).toBe('key\nvalue\n');
});

test('removes a node only with --remove', async () => {
  edit([0], '3.5.30', 'snapshotCount: 5000,');
  expectExit(await converge('--yes'), 6, '--remove etcd1');
});

test('reports the completed stages after a failure, and prints a command that resumes', async () => {
  edit([0, 1, 2], '3.5.30', 'snapshotCount: 5000,');
  const added = cluster.node('etcd2');
  // The agent refuses to install etcd if its configuration pins a binary.
  added.configure({});
  await added.startAgent();
  const failed = await converge('--yes');
  expect(documentOf(failed, 6)).toMatchObject({
    outcome: 'failed',
    changed: true,
    stages: [
      { name: 'add-nodes', status: 'done' },
      { name: 'install', status: 'done' },
      { name: 'bootstrap', status: 'failed' },
    ],
  });
  expect(failed.stderr).not.toContain('nothing was changed');
  const resume = /^to resume: .* (apply .*)$/m.exec(failed.stderr)![1]!.split(' ');
  expect(resume).toEqual(expect.arrayContaining(['--yes', 'etcd2=etcd2']));
  await added.terminateAgent();
  added.configure({ etcdBinary: 'auto' });
  await added.startAgent();
  await cluster.must(resume, { env });
  await expectConverged('3.5.30');
});

test('replaces a healthy node and changes a setting in one run', async () => {
  edit([0, 2, 3], '3.5.30', 'snapshotCount: 6000,');
  await cluster.node('etcd3').startAgent();
  expectExit(await converge('--yes'), 6, '--remove etcd1');
  await killAt(['Restart ', 'Install etcd-agent'], '--remove', 'etcd1');
  expectExit(await converge('--yes', '--remove', 'etcd1'), 0);
  await expectConverged('3.5.30', '--remove', 'etcd1');
});

test('replaces a lost node, changes a setting and changes the version in one run', async () => {
  await powerOff(cluster.node('etcd0'));
  expect(documentOf(await converge(), 3).changed).toBe(false);
  edit([2, 3, 4], '3.5.16', 'snapshotCount: 7000,');
  await cluster.node('etcd4').startAgent();
  const endpoints = nodes.map((name) => cluster.node(name).clientURL);
  expectExit(await converge('--yes', '--remove', 'etcd0'), 0, `--etcd-servers=${endpoints.join(',')}\n`);
  await expectConverged('3.5.16', '--remove', 'etcd0');
  expect((await cluster.etcdctl(['get', 'key'], [cluster.node('etcd4')])).stdout).toBe('key\nvalue\n');
});

test('a replaced host retires when it boots, and joins again although the etcd version has changed', async () => {
  const node = cluster.node('etcd0');
  await node.startAgent();
  await expectRetired(node, 'etcd2, etcd3');
  edit([0, 2, 3, 4], '3.5.16', 'snapshotCount: 7000,');
  expectExit(await converge('--yes'), 0);
  await expectConverged('3.5.16');
  expect(movedDataDirs(node)).toHaveLength(1);
  expect((await cluster.etcdctl(['get', 'key'], [node])).stdout).toBe('key\nvalue\n');
});

test('adds a reinstalled host back after token --replace', async () => {
  const node = cluster.node('etcd2');
  await powerOff(node);
  for (const path of [node.dataDir, node.stateDir]) renameSync(path, `${path}.old`);
  await node.startAgent();
  await cluster.must(['token', node.name, '--replace']);
  expect(stagesOf(documentOf(await converge('--yes')))).toEqual(['install', 'bootstrap']);
  await expectConverged('3.5.16');
  expect((await cluster.etcdctl(['get', 'key'], [node])).stdout).toBe('key\nvalue\n');
});

test('a host retires when it boots after a new host has taken its name', async () => {
  const node = cluster.node('etcd2');
  await powerOff(node);
  for (const path of [node.dataDir, node.stateDir]) {
    rmSync(path, { recursive: true });
    renameSync(`${path}.old`, path);
  }
  await node.startAgent();
  await expectRetired(node, 'etcd0, etcd3, etcd4');
});
