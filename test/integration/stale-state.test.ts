/** A copy of the state that missed changes to the cluster, and a state whose last change was killed. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { pasteCommand, runSuggestedCommand } from '../support/advice.js';
import {
  expectExit,
  fingerprintDirectory,
  freePorts,
  type TestCluster,
  testCluster,
  waitFor,
} from '../support/index.js';
import { problemsOf, withoutBackupNote } from '../support/problems.js';

let cluster: TestCluster;
const path = (name: string) => join(cluster.dir, name);
const encryptedExportArgs = () => [path('state.sealed'), '--passphrase-file', path('passphrase')];
const on = (state: string, ...args: string[]) => cluster.coordinator(args, { stateDir: path(state) });
const edit = (from: string, to: string) =>
  cluster.writeTopology(readFileSync(cluster.topologyFile, 'utf8').replace(from, to));
const apply = () => ['apply', '-f', cluster.topologyFile, '--no-converge', '--yes'];

beforeAll(async () => {
  cluster = await testCluster({ version: '3.5.30', healing: '{ watch: 1s }' });
  await cluster.prepare(2);
  expectExit(await cluster.bootstrap(), 0);
  writeFileSync(path('passphrase'), 'correct horse battery staple\n');
  await cluster.must(['state', 'export', ...encryptedExportArgs()]);
  cpSync(cluster.stateDir, path('copy'), { recursive: true });

  cluster.writeTopology(cluster.topologyText(undefined, '{ watch: 1s, hang: 45s }'));
  await cluster.coordinator(apply());
  await cluster.installTokens(['etcd2']);
  await cluster.startAgents();
  expectExit(await cluster.bootstrap(), 0);
});

test('status reports a killed apply command, but not a running one, as unfinished until the suggested command is run', async () => {
  const ports = await freePorts(2);
  for (const [at, port] of ports.entries())
    edit(`clientPort: ${cluster.nodes[at]!.ports.client}`, `clientPort: ${port}`);
  edit('etcd: {', 'etcd: { snapshotCount: 5000,');
  const { generation } = cluster.record()!;
  const running = cluster.startCoordinator(apply());
  await waitFor('the first step', () => cluster.record()!.generation > generation, 60_000, 5);
  running.kill('SIGSTOP');
  expect((await cluster.coordinator(['status'])).stdout).not.toMatch(/unfinished|is stale/);
  running.kill('SIGKILL');
  await running.ended;

  const status = await cluster.coordinator(['status']);
  expect(status.stdout).toContain('unfinished change: apply');
  expectExit(await runSuggestedCommand(status, '--yes'), 0);
  await expectNoProblem(cluster.stateDir);
});

test('if apply was killed after its last step, the command that status suggests clears the unfinished change', async () => {
  const log = join(cluster.stateDir, 'audit.jsonl');
  writeFileSync(log, readFileSync(log, 'utf8').replace(/.*"ended".*\n$/, ''));
  expectExit(await runSuggestedCommand(await cluster.must(['status'])), 0);
  await expectNoProblem(cluster.stateDir);
});

test('in a stale state, dry runs name the refresh, and changes are refused', async () => {
  await cluster.must(['snapshot', 'save', path('snapshot.db')]);
  const commands = [
    apply(),
    ['restart'],
    ['upgrade'],
    ['recover'],
    ['restore', path('snapshot.db')],
    ['member', 'remove', 'etcd1'],
    ['defrag'],
  ];
  for (const command of commands)
    expect.soft((await on('copy', ...command, '--dry-run')).stderr, command[0]).toContain('state refresh');
  expectExit(await on('copy', ...apply(), '--dry-run', '--exit-code'), 6, 'state refresh');
  expectExit(await on('copy', 'restart', '--yes'), 6, 'state refresh');
});

test('status reports a stale state, and the printed command refreshes ports, settings and nodes', async () => {
  const status = await on('copy', 'status');
  expectExit(status, 3);
  expect(status.stdout).toContain('state directory is stale');
  expect(status.stdout.match(/ healthy /g)).toHaveLength(3);
  expect(status.stdout + status.stderr).not.toMatch(/NO QUORUM|recover/);

  const before = fingerprintDirectory(path('copy'));
  expect((await on('copy', 'state', 'refresh', '--dry-run')).stdout).toContain(
    'etcd.snapshotCount: null -> 5000',
  );
  expect(fingerprintDirectory(path('copy'))).toEqual(before);
  expectExit(await runSuggestedCommand(status), 0);
  await expectCurrent('copy');
});

test('importing an old state export picks up a later restore, and a node added since then once its agent is back', async () => {
  await cluster.must(['restore', path('snapshot.db'), '--yes', '--confirm', cluster.name]);
  await cluster.node('etcd2').terminateAgent();
  const imported = await on('imported', 'state', 'import', ...encryptedExportArgs());
  expectExit(imported, 5, 'etcd2');
  await cluster.startAgents();
  expectExit(await pasteCommand(/if it returns instead, run: (.*)/.exec(imported.stderr)![1]!), 0);
  await expectCurrent('imported');
  expectExit(await on('imported', 'restart', 'etcd2', '--yes'), 0);
});

test('if no agent answers at its stored address, state refresh -f finds the agents through a topology file', async () => {
  const ports = [...(await freePorts(3))];
  const stored = path('copy/cluster.yaml');
  writeFileSync(
    stored,
    readFileSync(stored, 'utf8').replace(/agentPort: \d+/g, () => `agentPort: ${ports.pop()}`),
  );
  expectExit(await on('copy', 'state', 'refresh'), 5, 'add -f');
  expectExit(await on('copy', 'state', 'refresh', '-f', cluster.topologyFile), 0);
  await expectCurrent('copy');
});

test('after two directories have given one generation to different values, the loser is stale until it is refreshed', async () => {
  cpSync(cluster.stateDir, path('loser'), { recursive: true });
  const loserFile = path('loser.yaml');
  writeFileSync(loserFile, readFileSync(cluster.topologyFile, 'utf8').replace('hang: 45s', 'hang: 55s'));
  const retry = ['apply', '-f', loserFile, '--no-converge', '--yes'];
  const { generation } = cluster.record()!;
  // As in a race, the loser stores its generation, but no agent receives it.
  await Promise.all(cluster.nodes.map((node) => node.terminateAgent()));
  expectExit(await on('loser', ...retry), 5);
  await cluster.startAgents();
  edit('hang: 45s', 'hang: 50s');
  await cluster.must(apply());
  for (const state of [cluster.stateDir, path('loser')])
    expect(cluster.record(state)!.generation).toBe(generation + 1);

  expectExit(await on('loser', ...retry), 6, 'state refresh');
  expectExit(await on('loser', ...retry, '--dry-run', '--exit-code'), 6, 'state refresh');
  const status = await on('loser', 'status');
  expectExit(status, 3);
  expect((await runSuggestedCommand(status)).stdout).toContain('healing.hang: "55s" -> "50s"');
  await expectCurrent('loser');
  expectExit(await on('loser', ...retry), 0);
  expect((await cluster.coordinator(['status'])).stdout).toContain('state directory is stale');
});

async function expectCurrent(state: string): Promise<void> {
  const { generation, clusterId, members } = cluster.record()!;
  expect(cluster.record(path(state))).toMatchObject({ generation, clusterId, members });
  await expectNoProblem(path(state));
  expectExit(await on(state, ...apply(), '--dry-run', '--exit-code'), 0);
}

async function expectNoProblem(stateDir: string): Promise<void> {
  const status = await cluster.must(['status', '-o', 'json'], { stateDir });
  expect(withoutBackupNote(problemsOf(status))).toEqual([]);
}
