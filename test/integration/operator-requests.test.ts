/** An operator's request outranks the repair limit and watch mode. The tests share one cluster, and run in order. */
import { mkdirSync, readFileSync, renameSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { pasteCommand, runSuggestedCommand } from '../support/advice.js';
import { expectExit, rotatingEtcdVersion, type TestNode } from '../support/index.js';
import { problemsOf } from '../support/problems.js';
import { eventLines, readPastRepairs } from '../worlds/loopback/agent-record.js';
import { powerOff, suspendEtcd, wipeDataDir } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

const patiently = { timeout: 60_000, interval: 500 };
let world: HealingWorld;
let members: readonly TestNode[];
let node: TestNode;
let newcomerLine: string;

beforeAll(async () => {
  world = await HealingWorld.start({
    version: rotatingEtcdVersion('3.5.37', '3.7.5', '3.6.18'),
    healing: { hold: '10m', repairsPerDayMax: '3' },
    nodes: 4,
    initialNodes: 3,
    arrange(cluster) {
      newcomerLine = /^.*name: etcd3.*\n/m.exec(cluster.topologyText())![0];
    },
  });
  members = world.nodes.slice(0, 3);
  node = members[2]!;
  return () => world.close();
});

const status = (...options: string[]) =>
  world.cluster.coordinator(['status', ...options], { env: { ETCD_AGENT_TEST_TIMERS: 'blockedMs=1000' } });

async function apply(from: string | RegExp, to: string): Promise<void> {
  const { cluster } = world;
  cluster.writeTopology(readFileSync(cluster.topologyFile, 'utf8').replace(from, to));
  await cluster.must(['apply', '-f', cluster.topologyFile, '--yes']);
}

async function expectAutomaticRepair(): Promise<void> {
  const before = readPastRepairs(node).length;
  await wipeDataDir(node, 'killed');
  await expect.poll(() => readPastRepairs(node), patiently).toHaveLength(before + 1);
}

async function expectAlert(name: string, cause: string): Promise<void> {
  const report = async () => JSON.parse((await status('-o', 'json')).stdout);
  await world.withEventsOnFailure(
    expect.poll(report, patiently).toMatchObject({
      conditions: [{ node: node.name, name }],
      advice: expect.arrayContaining([expect.objectContaining({ situation: cause, nodes: [node.name] })]),
    }),
  );
}

async function followAdvice(): Promise<void> {
  const degraded = await status('-o', 'json');
  expectExit(degraded, 3);
  const [first] = problemsOf(degraded);
  expect(first).toMatchObject({ nodes: [node.name], action: { kind: 'command' } });
  expectExit(await pasteCommand(`${first!.action.command} --yes`), 0);
  await world.waitUntilHealthy(patiently.timeout, members);
}

test('three wipes are repaired without a cool-down, and the fourth stops the repairs', async () => {
  for (let wipes = 0; wipes < 3; wipes++) await expectAutomaticRepair();
  expect(eventLines(node).join('\n')).not.toContain('notFlapping');
  await wipeDataDir(node, 'killed');
  await expectAlert('rejoinDataGone', 'notFlapping');
});

test('the stop outlasts healing.hold and a restart of the agent', async () => {
  await node.terminateAgent();
  const path = join(node.stateDir, 'healing.json');
  const anHourEarlier = (time: string) => new Date(Date.parse(time) - 3_600_000).toISOString();
  writeFileSync(path, readFileSync(path, 'utf8').replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, anHourEarlier));
  await node.startAgent();
  await expectAlert('rejoinDataGone', 'notFlapping');
  expect(readPastRepairs(node)).toHaveLength(3);
});

test('member replace ends the stop, and works twice in a row', async () => {
  await followAdvice();
  await world.cluster.must(['member', 'replace', node.name, '--yes']);
  await expectAutomaticRepair();
});

test('in watch mode, the advised restart fixes a frozen member', async () => {
  await apply('healing: {', 'healing: { mode: watch,');
  const id = await world.memberId(node);
  await suspendEtcd(node);
  await expectAlert('unhang', 'mode');
  expectExit(await world.cluster.coordinator(['restart', 'etcd0', '--yes']), 6);
  await followAdvice();
  expect(await world.memberId(node)).toBe(id);
});

test('in watch mode, restart reports why a member crashes, and starts it once the cause is gone', async () => {
  const database = join(node.dataDir, 'member', 'snap', 'db');
  renameSync(database, `${node.dir}/db`);
  mkdirSync(database);
  await node.killEtcd();
  const failed = await world.cluster.coordinator(['restart', node.name, '--yes']);
  expect(failed.stderr).toContain('keeps exiting');
  node.pauseAgent();
  rmdirSync(database);
  renameSync(`${node.dir}/db`, database);
  node.resumeAgent();
  await world.cluster.must(['restart', node.name, '--yes']);
});

test('in watch mode, member replace fixes a wiped member, except during a pause', async () => {
  const { cluster } = world;
  await wipeDataDir(node, 'killed');
  const refused = await cluster.coordinator(['restart', node.name, '--yes']);
  expectExit(refused, 6);
  await cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'test']);
  expectExit(await runSuggestedCommand(refused, '--yes'), 6);
  await cluster.must(['heal', 'resume']);
  await expectAlert('rejoinDataGone', 'mode');
  await followAdvice();
});

test('in watch mode, restarting a frozen member restores the quorum while another host is down', async () => {
  await powerOff(members[0]!);
  await suspendEtcd(node);
  await world.cluster.must(['restart', node.name, '--yes']);
  await members[0]!.startAgent();
  await world.waitUntilHealthy(patiently.timeout, members);
});

test('in watch mode, a removed node returns and a new node joins', async () => {
  const { cluster } = world;
  expectExit(await cluster.coordinator(['member', 'remove', node.name, '--yes']), 3, 'restart --pending');
  await cluster.must(['member', 'replace', node.name, '--yes']);
  await apply(/^(?=etcd:)/m, newcomerLine);
  await cluster.installTokens(['etcd3']);
  await cluster.startAgents();
  await cluster.must(['bootstrap', '--yes']);
  await world.waitUntilHealthy(patiently.timeout);
});
