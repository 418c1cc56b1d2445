/** Recovery from NOSPACE on real etcd while a host, a member or an agent is missing. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connectEtcd, type EtcdAdmin, EtcdError } from '@etcd-agent/etcd';
import type { AgentEvent } from '@etcd-agent/protocol';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import {
  expectExit,
  type ProgramOutcome,
  rotatingEtcdVersion,
  type TestCluster,
  testCluster,
  waitFor,
} from '../support/index.js';
import type { ListedOutage } from '../worlds/hosts/listed-outages.js';
import { isRecordedAsServing } from '../worlds/loopback/agent-record.js';
import { etcdCredentials } from '../worlds/loopback/etcd-access.js';

type Node = TestCluster['nodes'][number];

const quotaBytes = 16 * 1024 ** 2;
/** Small enough that the alarm is raised only above 95 % of the quota. */
const large = 'x'.repeat(500_000);
const waitMs = 150_000;

let cluster: TestCluster;
let admins: EtcdAdmin[] = [];

function writeTopology(more = ''): void {
  const text = cluster.topologyText(undefined, '{ watch: 1s, hang: 10m }');
  cluster.writeTopology(text.replace('etcd: { ', `etcd: { quotaBackendBytes: ${quotaBytes}, `) + more);
}

beforeAll(async () => {
  cluster = await testCluster({ version: rotatingEtcdVersion('3.5.30'), nodes: 3 });
  writeTopology();
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);
  const credentials = await etcdCredentials(cluster);
  admins = await Promise.all(
    cluster.nodes.map(({ clientURL }) =>
      connectEtcd({ endpoint: clientURL, ...credentials, deadlineMs: 10_000 }),
    ),
  );
});
afterAll(async () => {
  for (const admin of admins) admin.close();
  await cluster?.close();
});

beforeEach(({ onTestFailed }) =>
  onTestFailed(() => {
    const lines = agentEvents().map(({ at, node, kind, message }) => `${at} ${node} ${kind} ${message}`);
    process.stderr.write(`${lines.slice(-60).join('\n')}\n`);
  }),
);

function agentEvents() {
  return cluster.nodes
    .flatMap(({ name, stateDir }) =>
      readFileSync(join(stateDir, 'events.jsonl'), 'utf8')
        .split('\n')
        .slice(0, -1)
        .map((line) => ({ ...(JSON.parse(line) as AgentEvent), node: name })),
    )
    .sort((a, b) => a.at.localeCompare(b.at));
}

/** Returns the kind of error, or `written`. The first node's member is never stopped. */
async function put(key: string, value: string, admin = admins[0]!): Promise<string> {
  try {
    await admin.put(key, value);
    return 'written';
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return error.kind;
  }
}

/** Overwrites one large key until NOSPACE is active and etcd rejects even small writes. */
async function fill(keyOf: (count: number) => string = () => '/large'): Promise<void> {
  let count = 0;
  const isFull = async () =>
    (await put(keyOf(count++), large)) === 'alarmed' && (await put('/small', '')) === 'alarmed';
  await waitFor('a NOSPACE alarm', isFull, waitMs, 1);
}

/** File sizes differ between members, so the alarm alone does not mean that this member is full. */
async function fillMember(admin: EtcdAdmin): Promise<void> {
  await fill();
  const isFull = async () => {
    if ((await admin.status()).dbSizeBytes > 0.97 * quotaBytes) return true;
    for (const alarm of await admin.alarms()) await admin.disarm(alarm);
    await put('/large', large.slice(0, 128 * 1024), admin);
    return false;
  };
  await waitFor('a full member', isFull, waitMs, 1);
  await fill();
}

async function killHost(node: Node): Promise<void> {
  await node.terminateAgent();
  await node.killEtcd();
}

/** Waits until each of `members` accepts a large write, which it rejects while its own file is full. */
async function expectRecovered(members: readonly EtcdAdmin[]): Promise<void> {
  for (const admin of members)
    await waitFor(
      'a large write',
      async () => (await put('/large', large, admin)) === 'written',
      waitMs,
      500,
    );
}

/** Returns the arguments of each command in the `next:` lines that consist of coordinator commands. */
function printedCommands({ stdout, stderr }: ProgramOutcome): string[][] {
  return [...(stdout + stderr).matchAll(/^ *next: +(coordinator [^#\n]+)/gm)]
    .flatMap(([, line]) => line!.trim().split(' && '))
    .map((command) => command.replace(/^coordinator (--state \S+ )?/, '').split(' '));
}

async function followStatus(): Promise<void> {
  const commands = await waitFor(
    'the advice of status',
    async () => {
      const all = printedCommands(await cluster.coordinator(['status']));
      const remedy = all.filter(([name]) => ['compact', 'defrag', 'alarm'].includes(name!));
      return remedy.length > 0 && remedy;
    },
    waitMs,
    500,
  );
  expect(commands).toEqual([['compact'], ['defrag', '--yes'], ['alarm', 'disarm', 'NOSPACE']]);
  for (const command of commands)
    await cluster.must(command[0] === 'compact' ? [...command, '--yes'] : command);
}

async function isAlarmListed(): Promise<boolean> {
  const { stdout } = await cluster.coordinator(['status', '-o', 'json']);
  const outages: ListedOutage[] = JSON.parse(stdout).outages;
  return outages.some(({ scope, cause }) => scope === 'cluster' && cause === 'alarm');
}

async function untilHealthy(admin: EtcdAdmin): Promise<void> {
  await waitFor(
    'a member that serves',
    () => admin.linearizableRead().then(Boolean, () => false),
    waitMs,
    200,
  );
}

describe('a NOSPACE alarm without automatic maintenance', () => {
  test('with a host dead, the commands that status suggests restore writes, and that member can be defragmented when it returns', async () => {
    const dead = cluster.nodes[2]!;
    await waitFor('the first polls', () => cluster.nodes.every(isRecordedAsServing), waitMs);
    await fillMember(admins[2]!);
    if (!cluster.binaries.version.startsWith('3.3.'))
      await waitFor('status to list the alarm as an outage', isAlarmListed, waitMs, 500);
    await killHost(dead);
    await untilHealthy(admins[0]!);
    await followStatus();
    await expectRecovered(admins.slice(0, 2));

    await dead.startAgent();
    await untilHealthy(admins[2]!);
    await waitFor(
      'the alarm again',
      async () => (await put('/large', large, admins[2])) === 'alarmed',
      waitMs,
    );
    await waitFor('an active alarm', async () => (await admins[0]!.alarms()).length > 0, waitMs);
    const refused = await cluster.coordinator(['alarm', 'disarm', 'NOSPACE']);
    expectExit(refused, 6);
    expect(printedCommands(refused)).toEqual([['defrag', dead.name]]);
    const [disarm] = printedCommands(await cluster.must(['defrag', dead.name]));
    await cluster.must(disarm!);
    await expectRecovered(admins);
  });
});

describe('a NOSPACE alarm caused by overwriting one large key, with automatic compaction (emergencyRetention: auto)', () => {
  beforeAll(async () => {
    writeTopology('maintenance: { emergencyRetention: auto }\n');
    await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes']);
  });

  test("with the leader's agent frozen, another agent defragments that member, one member at a time", async () => {
    const frozen = cluster.nodes[2]!;
    await cluster.must(['member', 'move-leader', frozen.name]);
    process.kill(frozen.agentPid, 'SIGSTOP');
    try {
      await fill();
      await expectRecovered(admins);
    } finally {
      process.kill(frozen.agentPid, 'SIGCONT');
    }
    const hasResumed = async () => (await cluster.coordinator(['heal', 'status'])).code === 0;
    await waitFor('an answer from every agent', hasResumed, waitMs, 500);
    await expectRecovered(admins);
    const events = agentEvents().filter(({ message }) => message.startsWith('defragment:'));
    const delegated = events.filter(({ message }) => message.includes(`on ${frozen.name}, whose agent`));
    expect(new Set(delegated.map(({ node }) => node))).toEqual(new Set([cluster.nodes[0]!.name]));
    expect(events.map(({ kind }) => kind === 'decided')).toEqual(events.map((_, at) => at % 2 === 0));
  });

  test('with one etcd hung, the agents restore writes without it', { tags: 'extended' }, async () => {
    const pid = cluster.etcdPids()[cluster.nodes[1]!.name]!;
    process.kill(pid, 'SIGSTOP');
    try {
      await fill();
      await expectRecovered([admins[0]!, admins[2]!]);
    } finally {
      process.kill(pid, 'SIGCONT');
    }
    await untilHealthy(admins[1]!);
    await expectRecovered(admins);
  });

  test('with a host dead, the agents restore writes, and do so again when its member returns with a database over the quota', async () => {
    const dead = cluster.nodes[2]!;
    await killHost(dead);
    await fill();
    await expectRecovered(admins.slice(0, 2));
    await dead.startAgent();
    await untilHealthy(admins[2]!);
    await expectRecovered(admins);
  });

  test('the agents compact away all history if fewer than 1000 revisions fill the quota', {
    tags: 'extended',
  }, async () => {
    const value = large.repeat(2);
    for (let count = 0; count < 24; count++)
      await waitFor(`write ${count}`, async () => (await put('/large', value)) === 'written', waitMs, 200);
    expect(agentEvents().some(({ message }) => message.includes('no history is kept'))).toBe(true);
  });
});

/** Kills an `apply` after it has changed the settings of one member. */
async function interruptApply(): Promise<void> {
  cluster.writeTopology(
    readFileSync(cluster.topologyFile, 'utf8').replace('etcd: { ', '$&snapshotCount: 50000, '),
  );
  const apply = cluster.startCoordinator(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes']);
  apply.onLine((line) => /^Restart \w+: done/.test(line) && apply.kill('SIGKILL'));
  await apply.ended;
  for (const admin of admins) await untilHealthy(admin);
}

test('if live keys fill the quota after an interrupted apply, quota set works with a host dead or an agent stopped', {
  tags: 'extended',
}, async () => {
  writeTopology();
  await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes']);
  const missing = cluster.nodes[2]!;
  const setQuota = (size: string) => cluster.coordinator(['-o', 'json', 'quota', 'set', size, '--yes']);
  await interruptApply();
  await fill((count) => `/live/${count}`);

  await missing.terminateAgent();
  expectExit(await setQuota('32MiB'), 3, `on ${missing.name}: systemctl restart etcd-agent`);

  await missing.killEtcd();
  await untilHealthy(admins[0]!);
  const raised = await setQuota('64MiB');
  expectExit(raised, 0, `${missing.name} was not restarted`);
  await cluster.must(printedCommands(raised)[0]!);
  await waitFor('a write', async () => (await put('/live/more', large)) === 'written', waitMs, 500);

  await missing.startAgent();
  await untilHealthy(admins[2]!);
  const status = await cluster.coordinator(['status']);
  expectExit(status, 3);
  expect(status.stdout).toMatch(new RegExp(`^${missing.name}: .*\\[quotaMissed\\]$`, 'm'));
  expect(printedCommands(status)[0]).toEqual(['quota', 'set', String(64 * 1024 ** 2)]);
  // The member with the old quota raises the alarm again while the command runs.
  for (const alarm of await admins[0]!.alarms()) await admins[0]!.disarm(alarm);
  const finished = await setQuota('64MiB');
  expectExit(finished, 0);
  expect(JSON.parse(finished.stdout).restarted).toEqual([missing.name]);
  await cluster.must(['alarm', 'disarm', 'NOSPACE']);
  await expectRecovered(admins);
});
