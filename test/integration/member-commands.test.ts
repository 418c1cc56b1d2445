/**
 * `member remove`, `member replace` and `token --replace` on a real cluster: dry runs, guards, removed nodes staying
 * out, rejoining, and no loss of acknowledged writes.
 */
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import {
  defaultEtcdVersion,
  describeOutcome,
  expectExit,
  sleep,
  type TestNode,
  waitFor,
} from '../support/index.js';
import {
  eventLines,
  latestEventSequence,
  listQuarantinedDirs,
  readPastRepairs,
} from '../worlds/loopback/agent-record.js';
import { acceptsTls } from '../worlds/loopback/client-access.js';
import { powerOff } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { BackgroundWriter, type WriteResults } from '../worlds/loopback/writer.js';

let world: HealingWorld;
let first: TestNode | undefined;
let second: TestNode | undefined;
let third: TestNode | undefined;

/** Longer than every policy delay after which a node would rejoin. */
const quietMs = 4_000;

beforeAll(async () => {
  world = await HealingWorld.start({ version: defaultEtcdVersion });
  [first, second, third] = world.nodes;
  return () => world.close();
});

test('a dry run prints the plan and changes nothing', { tags: 'extended' }, async () => {
  const before = await observeState();
  const removal = await runJson(['member', 'remove', third!.name, '--dry-run'], 0);
  expect(removal).toMatchObject({ outcome: 'planned', node: third!.name, memberId: idOf(before, third!) });
  expect(removal.guards).toMatchObject([{ guard: 'quorum', ok: true }]);
  const replacement = await runJson(['member', 'replace', third!.name, '--dry-run'], 0);
  expect(replacement).toMatchObject({ outcome: 'planned', node: third!.name, accepted: false });
  expect((replacement.guards as { ok: boolean }[]).map(({ ok }) => ok)).not.toContain(false);
  expect((replacement.steps as string[]).join('; ')).toMatch(/stop etcd.*remove the member.*add the node/);
  expect(await observeState()).toEqual(before);
});

test('with one host down, the quorum guard refuses to remove or replace another member', async () => {
  const before = await observeState();
  await powerOff(second!);
  await waitFor('a quorum of the other members', () => world.list([first!]), 60_000);
  const commands = ['remove', 'replace'].map((what) => ['member', what, third!.name, '--yes']);
  for (const args of commands) {
    const refused = await runJson(args, 6);
    expect(refused).toMatchObject({ outcome: 'refused' });
    expect(refused.guards).toContainEqual(expect.objectContaining({ guard: 'quorum', ok: false }));
  }
  await second!.startAgent();
  await world.waitUntilHealthy(60_000);
  expect(await observeState()).toEqual(before);
});

test('a replaced member rejoins with a new ID, and its previous data is quarantined', {
  tags: 'extended',
}, async () => {
  const oldId = await world.memberId(third!);
  let replaced: Document = {};
  await world.roundWithoutOutage(
    async () => {
      replaced = await runJson(['member', 'replace', third!.name, '--yes', '--timeout', '60s'], 0);
    },
    { repaired: [] },
  );
  const newId = await world.memberId(third!);
  expect(replaced).toMatchObject({ outcome: 'healthy', oldMemberId: oldId, newMemberId: newId });
  expect(newId).not.toBe(oldId);
  world.expectRepaired(third!, 'replaceMember', oldId);
  expect(world.quarantinesOfLastRepair(third!).flatMap(walsIn)).not.toEqual([]);
  const onTheHost = JSON.parse((await third!.agentCommand(['status', '-o', 'json'])).stdout);
  expect(onTheHost).toMatchObject({ spec: { memberId: newId }, dataDir: { state: 'ours' } });
});

test('a running member removed with member remove keeps its data and does not rejoin until member replace is run', async () => {
  const oldId = await world.memberId(third!);
  const previous = agentCredentials(third!);
  const pids = [first!.etcdPids(), second!.etcdPids()];
  const written = await whileWriting('removed/', async () => {
    let mark = latestEventSequence(third!);
    // Two members cannot restart without downtime, so the node's open connections still work.
    expect(await removal(third!, 3)).toMatchObject({
      outcome: 'removed',
      memberId: oldId,
      missed: [],
      revocationRestart: { restarted: [], pending: [first!.name, second!.name] },
    });
    expect(await accepting(previous)).toEqual([false, false]);
    expect([first!.etcdPids(), second!.etcdPids()]).toEqual(pids);
    await world.waitUntilHealthy(60_000, [first!, second!]);
    await waitForRemovalEvent(third!, oldId, mark);
    // A restarted agent learns of the removal from its stored spec.
    mark = latestEventSequence(third!);
    await third!.terminateAgent();
    await third!.startAgent();
    await waitForRemovalEvent(third!, oldId, mark);
    // The agent stops using its revoked certificate, which `status` would report as an unknown client.
    const rejections = () => first!.read('agent', 'etcd.log')!.match(/revoked/g)?.length;
    await waitFor('the rejections to end', async () => {
      const before = rejections();
      await sleep(quietMs);
      return rejections() === before;
    });
    expect(third!.etcdPids()).toEqual([]);
    expect(walsIn(third!.dataDir)).not.toEqual([]);
  });
  await world.expectWritesKept(written, [first!, second!]);
  expect(world.cluster.record()).toMatchObject({ unwanted: [third!.name] });

  // Two healthy voters may shrink to one.
  await runJson(['member', 'remove', second!.name, '--dry-run'], 0);
  expect(world.cluster.record()).toMatchObject({ unwanted: [third!.name] });

  await world.round(async () => {
    const replaced = await runJson(['member', 'replace', third!.name, '--yes', '--timeout', '60s'], 0);
    expect(replaced).toMatchObject({ outcome: 'healthy', oldMemberId: oldId });
  });
  await world.expectWritesKept(written);
  expect(world.cluster.record()).toMatchObject({ unwanted: [] });
  const newId = await world.memberId(third!);
  expect(newId).not.toBe(oldId);
  expect(JSON.stringify(await runJson(['member', 'list'], 0))).toContain(newId);
  expect(agentCredentials(third!).key).not.toBe(previous.key);
  expect(await accepting(previous, world.nodes)).toEqual([false, false, false]);
});

test('a reinstalled host replaces its still-listed member and gets a new ID', {
  tags: 'extended',
}, async () => {
  const oldId = await world.memberId(second!);
  const { replaces } = await reinstall(second!);
  expect(replaces).toBe(oldId);
  const newMemberId = await world.memberId(second!);
  expect(newMemberId).not.toBe(oldId);
  const repairs = readPastRepairs(second!);
  expect(repairs).toMatchObject([{ rule: 'rejoinReplaced', oldMemberId: oldId, newMemberId }]);
});

test('a member removed while its host was down loses its access, and stays out until member replace is run', {
  tags: 'extended',
}, async () => {
  const oldId = await world.memberId(third!);
  await powerOff(third!);
  const removed = await removal(third!);
  expect(removed).toMatchObject({ outcome: 'removed', missed: [{ node: third!.name }] });
  expect(await accepting(agentCredentials(third!))).toEqual([false, false]);
  expect(await runJson(['apply', '-f', world.cluster.topologyFile, '--no-converge'], 0)).toMatchObject({
    missed: [],
  });
  const mark = latestEventSequence(third!);
  await third!.startAgent();
  await waitForRemovalEvent(third!, oldId, mark);
  await expectStaysRemoved(third!);
  // A renewal does not give the access back.
  await world.cluster.must(['certs', 'renew']);
  expect(await accepting(agentCredentials(third!))).toEqual([false, false]);
  await runJson(['member', 'replace', third!.name, '--yes', '--timeout', '60s'], 0);
  await world.waitUntilHealthy(60_000);
});

test('apply refuses a compaction mode without a retention before any agent sees it', async () => {
  const { cluster } = world;
  const { stdout } = await cluster.must(['topology']);
  cluster.writeTopology(stdout.replace('etcd: {', 'etcd: { autoCompactionMode: revision,'));
  const outcome = await cluster.coordinator(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes']);
  expectExit(outcome, 2);
  expect(outcome.stderr).toContain('autoCompactionMode and autoCompactionRetention');
});

type Document = Readonly<Record<string, unknown>>;

/** Runs a command, checks its exit code and returns its JSON output. */
async function runJson(args: readonly string[], code: number): Promise<Document> {
  const outcome = await world.withEventsOnFailure(world.cluster.coordinator([...args, '-o', 'json']));
  expect(
    outcome.code,
    `coordinator ${args.join(' ')} ${describeOutcome(outcome)}\n${world.recentEvents()}`,
  ).toBe(code);
  return JSON.parse(outcome.stdout) as Document;
}

/** The agent's etcd client certificate has the common name root. */
function agentCredentials(node: TestNode) {
  const read = (...path: string[]) => node.read('agent', join(...path))!;
  return { cert: read('certificates', 'etcd-client.pem'), key: read('keys', 'etcd-client-key.pem') };
}

function accepting(
  credentials: { cert: string; key: string },
  nodes: readonly TestNode[] = [first!, second!],
): Promise<boolean[]> {
  return Promise.all(
    nodes.map((node) =>
      acceptsTls(node.clientURL, { ...credentials, ca: node.read('etc', 'etcd-root-ca.pem')! }),
    ),
  );
}

function removal(node: TestNode, code = 0): Promise<Document> {
  return runJson(['member', 'remove', node.name, '--yes'], code);
}

/**
 * Captures everything these commands can change: the record, the member list, and each agent's spec, repairs and
 * quarantines.
 */
async function observeState() {
  return {
    record: world.cluster.record(),
    members: (await waitFor('a list of members', () => world.list())).map(({ id, role, peerURLs }) => ({
      id,
      role,
      peerURLs,
    })),
    nodes: world.nodes.map((node) => ({
      name: node.name,
      spec: node.read('agent', 'member-spec.json'),
      repairs: readPastRepairs(node).length,
      quarantines: listQuarantinedDirs(node),
    })),
  };
}

function idOf({ members }: Awaited<ReturnType<typeof observeState>>, node: TestNode): string {
  return members.find(({ peerURLs }) => peerURLs.includes(node.peerURL))!.id;
}

async function whileWriting(prefix: string, act: () => Promise<void>): Promise<WriteResults> {
  const writer = await BackgroundWriter.start(world.cluster, prefix);
  try {
    await waitFor('the first writes', () => writer.count > 10);
    await act();
    const { count } = writer;
    await waitFor('further writes', () => writer.count > count + 10);
  } finally {
    await writer.stop();
  }
  return writer.stop();
}

async function waitForRemovalEvent(node: TestNode, previousId: string, after: number): Promise<void> {
  const why = `waiting rejoinRemoved member ${previousId} was removed intentionally`;
  await world.withEventsOnFailure(
    waitFor('the event that reports the removal', () =>
      eventLines(node, after).some((line) => line.startsWith(why)),
    ),
  );
}

/**
 * Checks that, after every policy delay, the node has no etcd, member entry or repair, and still has its previous data.
 */
async function expectStaysRemoved(node: TestNode): Promise<void> {
  const aside = listQuarantinedDirs(node);
  const mark = latestEventSequence(node);
  await sleep(quietMs);
  expect(eventLines(node, mark).filter((line) => !line.startsWith('waiting'))).toEqual([]);
  expect(node.etcdPids()).toEqual([]);
  const others = world.nodes.filter((each) => each !== node);
  expect(
    (await waitFor('a member list', () => world.list(others))).flatMap(({ peerURLs }) => peerURLs),
  ).not.toContain(node.peerURL);
  expect(listQuarantinedDirs(node)).toEqual(aside);
  expect(walsIn(node.dataDir)).not.toEqual([]);
}

/** Erases the host and re-enrols it as the same node with a new token. Returns the output of `token`. */
async function reinstall(node: TestNode): Promise<Document> {
  let printed: Document = {};
  await world.round(async () => {
    await powerOff(node);
    for (const path of [node.stateDir, node.runDir, node.dataDir, node.confDir])
      rmSync(path, { recursive: true, force: true });
    printed = await runJson(['token', node.name, '--replace'], 0);
    const enrol = ['enrol', '--token-file', '-'];
    expectExit(await node.agentCommand(enrol, { stdin: `${printed.token}\n` }), 0);
    await node.startAgent();
    expectExit(await world.cluster.bootstrap(), 0);
  });
  // The replacement must be cleared, so that it does not also apply to a later loss of the host.
  expect(world.cluster.record()).toMatchObject({ unwanted: [], replaces: [] });
  return printed;
}

/** Lists the WAL files in a data directory. */
function walsIn(dataDir: string): string[] {
  const wal = [join(dataDir, 'member', 'wal'), join(dataDir, 'wal')].find((path) => existsSync(path));
  return wal === undefined ? [] : readdirSync(wal).filter((name) => name.endsWith('.wal'));
}
