/** A member that received a damaged database must not help to outvote the correct one. The operator chooses instead. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { expectExit, kill, rotatingEtcdVersion, type TestNode, waitFor } from '../support/index.js';
import { programPaths, runProgram } from '../support/programs.js';
import { readPastRepairs } from '../worlds/loopback/agent-record.js';
import { raiseAlarm } from '../worlds/loopback/etcd-access.js';
import { divergeStore, powerOff, suspendEtcd, wipeDataDir } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

const version = rotatingEtcdVersion('3.7.5', '3.5.30', '3.3.25');
const waitMs = 120_000;
/** etcd keeps 5,000 entries before its last raft snapshot. A member that lags further receives the database. */
const lagEntries = 5_600;

let world: HealingWorld;
let source: TestNode;
let copy: TestNode;
let correct: TestNode;

beforeAll(async () => {
  world = await HealingWorld.start({
    version,
    arrange: (cluster) =>
      cluster.writeTopology(
        readFileSync(cluster.topologyFile, 'utf8').replace('etcd: {', 'etcd: { snapshotCount: 500,'),
      ),
  });
  [correct, copy, source] = world.nodes as [TestNode, TestNode, TestNode];
  await writeEntries(lagEntries);
  return () => world.close();
});

test('a repaired member and its damaged source do not outvote the correct member, and the chosen value wins', async () => {
  const correctId = await world.memberId(correct);
  await damageLeader('repair');
  await wipeDataDir(copy, 'killed');
  await until('the dispute', () => copy.read('agent', 'dispute.json') !== undefined);
  for (const node of world.nodes) await node.terminateAgent();
  await world.cluster.startAgents();
  // The correct member's agent must compare for itself, because it is the one that could discard the data.
  await correct.killEtcd();
  await until("the correct member's verdict", () => correct.read('agent', 'dispute.json') !== undefined);
  expect(await values('repair')).toEqual(['Value-of-repair', 'Value-of-repair', 'value-of-repair']);
  expectExit(await world.cluster.coordinator(['status']), 3);
  expect(await scrape(correct)).toMatch(
    /^etcd_agent_repair_blocked\{rule="dataDisputed".*needs_person="true"\} 1$/m,
  );

  const explanation = await explain(/member move-leader/);
  expect(explanation).toMatch(/Keys that differ:\n {2}repair\n.*15 bytes.*\n.*15 bytes.*\n {2}to read/);
  expect(await paste(explanation, `to read a value on ${correct.name}`)).toContain('value-of-repair');
  await paste(explanation, `to keep the data of ${correct.name}`);
  await expectSettled('repair', 'value-of-repair');
  expect(await world.memberId(correct)).toBe(correctId);
});

test('copies vote again once all members have matched, also after a defragmentation', {
  tags: 'extended',
}, async () => {
  await damageLeader('matched');
  await world.admin(copy).defragment(waitMs);
  const oldId = await world.memberId(source);
  await source.killEtcd();
  await until('the repair', () => readPastRepairs(source).at(-1)?.oldMemberId === oldId);
  await expectSettled('matched', 'value-of-matched');
});

test('a follower that gets a raft snapshot while its agent is down has no vote', {
  tags: 'extended',
}, async () => {
  await damageLeader('lag');
  await copy.terminateAgent();
  await suspendEtcd(copy);
  // The first entries still fit into the socket buffers.
  await writeEntries(3 * lagEntries);
  kill(copy.etcdPid()!, 'SIGCONT');
  await world.waitUntilHealthy(waitMs);
  await copy.startAgent();
  await until("the copy's verdict", () => copy.read('agent', 'dispute.json') !== undefined);
  // An agent that compared while the copy was suspended omits it from the choices until its next comparison.
  const explanation = await explain(/etcd1 may be a copy.*of etcd1 and etcd2: [^\n]*member move-leader/s);
  await world.makeLeader(correct);
  await paste(explanation, `to keep the data of ${copy.name} and ${source.name}`);
  await expectSettled('lag', 'Value-of-lag');
});

test('three values under a CORRUPT alarm need an operator, whose choice ends the alarm', {
  tags: 'extended',
}, async () => {
  await damageLeader('alarm');
  await capitalize(copy, 'alarm', 'of-alarm');
  await raiseAlarm(world.cluster, correct, 'CORRUPT', '0'.repeat(16));
  const explanation = await explain(/(snapshot save.*){3}/s);
  await paste(explanation, `to keep the data of ${copy.name}`);
  await expectSettled('alarm', 'value-Of-alarm');
});

test('if two members differ and the third is gone, the advice restores the chosen data', {
  tags: 'extended',
}, async () => {
  await damageLeader('gone');
  await powerOff(copy);
  await source.killEtcd();
  const explanation = await explain(/--without.*Keys that differ:\n {2}gone\n/s);
  // `restore` exits with code 3 because a node is still missing.
  await paste(explanation, `to keep the data of ${correct.name}`, 3);
  expect(await values('gone', [source, correct])).toEqual(['value-of-gone', 'value-of-gone']);
  expect((await world.cluster.coordinator(['explain', source.name])).stdout).not.toContain('to keep');
  await copy.startAgent();
  await world.cluster.must(['apply', '-f', world.cluster.topologyFile, '--yes']);
  await expectSettled('gone', 'value-of-gone');
});

test('an undo gives each side of a dispute its own data back', { tags: 'extended' }, async () => {
  const file = join(world.cluster.dir, 'before.db');
  const confirmed = ['--yes', '--confirm', world.cluster.name];
  await world.cluster.must(['snapshot', 'save', file]);
  await damageLeader('undo');
  await capitalize(copy, 'undo', 'of-undo');
  await correct.killEtcd();
  // The file may still describe a dispute between previous members.
  const sourceId = await world.memberId(source);
  await until('the dispute', () => correct.read('agent', 'dispute.json')?.includes(sourceId));
  await world.cluster.must(['restore', file, ...confirmed]);
  await world.cluster.must(['restore', 'undo', ...confirmed]);
  expect(await values('undo')).toEqual(['Value-of-undo', 'value-Of-undo', 'value-of-undo']);
  await explain(/to keep the data of/);
});

function until<T>(what: string, check: Parameters<typeof waitFor<T>>[1]): Promise<T> {
  return world.withEventsOnFailure(waitFor(what, check, waitMs, 500));
}

async function writeEntries(count: number): Promise<void> {
  const writers = Math.min(count, 100);
  const put = () =>
    world
      .admin(source)
      .put('filler', '')
      .then(
        () => true,
        () => false,
      );
  const write = async () => {
    for (let written = 0; written < count / writers; written++) await until('a write', put);
  };
  await Promise.all(Array.from({ length: writers }, write));
}

/** Writes `value-of-KEY`, and capitalizes it in the leader's database. */
async function damageLeader(key: string): Promise<void> {
  await world.waitForVotes();
  await world.makeLeader(source);
  await world.admin(source).put(key, `value-of-${key}`);
  await capitalize(source, key, `value-of-${key}`);
}

/** Repeats the damage until etcd serves it, because a concurrent commit can move the value to another page. */
async function capitalize(node: TestNode, key: string, text: string): Promise<void> {
  await until('the damage', async () => {
    await divergeStore(node, text);
    // etcd serves a new value from a cache until the next write.
    await writeEntries(1);
    const [value = ''] = await values(key, [node]);
    return /[A-Z]/.test(value);
  });
}

function values(key: string, nodes = [source, copy, correct]): Promise<string[]> {
  return Promise.all(
    nodes.map(async (node) => {
      const read = await until('a read', () =>
        world
          .admin(node)
          .get(key)
          .catch(() => undefined),
      );
      return read.kind === 'found' ? read.value : '';
    }),
  );
}

function explain(expected: RegExp): Promise<string> {
  return until(`an explanation with ${expected}`, async () => {
    const { stdout } = await world.cluster.coordinator(['explain', source.name]);
    return expected.test(stdout) ? stdout : undefined;
  });
}

/** Runs the printed line in a shell, and answers its prompts through options. */
async function paste(explanation: string, purpose: string, code = 0): Promise<string> {
  const { dir, name, binaries } = world.cluster;
  const command = new RegExp(`^ *(?:next: |or: )?${purpose}: (.*)$`, 'm').exec(explanation)?.[1];
  expect(command, explanation).toBeDefined();
  const script = `cd "$DIR"
    etcdctl() { "$CTL" "$@"; }
    coordinator() {
      case "$*" in *' replace '*) yes=--yes;; *' restore '*) yes='--yes --confirm ${name}';; *) yes=;; esac
      "$NODE" "$PROGRAM" "$@" $yes
    }
    ${command}`;
  const env = { DIR: dir, CTL: binaries.etcdctl, NODE: process.execPath, PROGRAM: programPaths.coordinator };
  const outcome = await runProgram('sh', ['-c', script], { env });
  expectExit(outcome, code);
  return outcome.stdout;
}

async function expectSettled(key: string, value: string): Promise<void> {
  await until('status to exit with 0', async () => (await world.cluster.coordinator(['status'])).code === 0);
  expect(await values(key)).toEqual([value, value, value]);
}

async function scrape({ address, ports }: TestNode): Promise<string> {
  const dir = join(world.cluster.dir, 'monitoring');
  await world.cluster.must(['monitoring', 'export', dir]);
  const [ca, cert, key] = ['ca.pem', 'monitor.pem', 'monitor-key.pem'].map((file) =>
    readFileSync(join(dir, file)),
  );
  const servername = /server_name: (\S+)/.exec(readFileSync(join(dir, 'scrape.yml'), 'utf8'))?.[1];
  const request = get(`https://${address}:${ports.agent}/metrics`, {
    ca,
    cert,
    key,
    servername,
    agent: false,
  });
  const [response] = await once(request, 'response');
  return Buffer.concat(await response.toArray()).toString();
}
