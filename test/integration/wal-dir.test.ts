/** `walDir` with real etcd. Each node's WAL disk is a tmpfs, so these tests need root. The tests run in order. */

import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { isPlanted } from '../support/foreign-files.js';
import {
  describeOutcome,
  killAndWait,
  mountSmallDisk,
  rotatingEtcdVersion,
  type SmallDisk,
  type TestCluster,
  type TestNode,
  testCluster,
  waitFor,
} from '../support/index.js';
import { needs } from '../tools/needs.js';
import {
  eventLines,
  latestEventSequence,
  readPastRepairs,
  readRepairJournal,
} from '../worlds/loopback/agent-record.js';
import { etcdctl } from '../worlds/loopback/etcd-access.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

const confirmed = ['--yes', '--confirm', 'test'];
const disks = new Map<string, SmallDisk>();
let world: HealingWorld;
let cluster: TestCluster;
let members: readonly TestNode[];
let etcd0: TestNode;
let etcd1: TestNode;
let etcd2: TestNode;
let spare: TestNode;
let spareEntry: unknown;

describe.runIf(needs('root'))('walDir', () => {
  beforeAll(async () => {
    world = await HealingWorld.start({
      version: rotatingEtcdVersion('3.4.23'),
      nodes: 4,
      initialNodes: 3,
      arrange(created) {
        for (const node of created.nodes.slice(0, 3)) mount(diskOf(node));
        // etcd0 names the mount point itself. The others name a directory that does not exist yet.
        const walDirOf = (node: TestNode) => (node.name === 'etcd0' ? diskOf(node) : join(diskOf(node), 'a'));
        let text = readFileSync(created.topologyFile, 'utf8');
        for (const node of created.nodes)
          text = text.replace(`${node.dataDir} }`, `${node.dataDir}, walDir: ${walDirOf(node)} }`);
        created.writeTopology(text);
        spareEntry = parse(text).nodes[3];
      },
    });
    ({ cluster } = world);
    [etcd0, etcd1, etcd2, spare] = world.nodes as [TestNode, TestNode, TestNode, TestNode];
    members = [etcd0, etcd1, etcd2];
  });

  // The WAL disks are gone by the time the cluster closes.
  afterEach(() => {
    for (const node of members) node.foreignFiles.check();
  });

  afterAll(async () => {
    await cluster?.killEverything();
    for (const disk of disks.values()) disk.unmount();
    await world?.close();
  });

  test('bootstrap creates each WAL on its own disk', async () => {
    expect(walDirOn(etcd0)).toBe(diskOf(etcd0));
    for (const node of [etcd1, etcd2]) expect(walDirOn(node)).toBe(join(diskOf(node), 'a'));
    // The rehearsal has left nothing on the WAL disk.
    expect(readdirSync(diskOf(etcd0)).filter((name) => !isPlanted(name))).toHaveLength(1);
  });

  test('a member that loses only its WAL is repaired', async () => {
    const lost = homeOf(etcd0);
    await round([etcd0], async () => {
      rmSync(lost, { recursive: true });
      await killAndWait(etcd0.etcdPid()!);
    });
    expect(readPastRepairs(etcd0).at(-1)).toMatchObject({ rule: 'rejoinDataGone' });
    expect(walDirOn(etcd0)).toBe(diskOf(etcd0));
    expect(homeOf(etcd0)).not.toBe(lost);
  });

  test('a member that loses only its data directory is repaired, and its old WAL is quarantined', async () => {
    const old = homeOf(etcd1);
    await round([etcd1], async () => {
      rmSync(etcd1.dataDir, { recursive: true });
      await killAndWait(etcd1.etcdPid()!);
    });
    expect(readPastRepairs(etcd1).at(-1)).toMatchObject({ rule: 'rejoinDataGone', quarantines: [old] });
    expect(existsSync(join(old, 'wal'))).toBe(true);
    expect(homeOf(etcd1)).not.toBe(old);
  });

  test("an unmounted or replaced WAL disk blocks the member's repair until the operator runs node accept-disk", async () => {
    const path = diskOf(etcd2);
    const mark = latestEventSequence(etcd2);
    await round([etcd2], async () => {
      disks.get(path)!.unmount();
      disks.delete(path);
      await killAndWait(etcd2.etcdPid()!);
      await world.withEventsOnFailure(
        waitFor('the wait', () => eventLines(etcd2, mark).some((line) => line.startsWith('waiting newDisk'))),
      );
      await expectExit(6, 'node', 'accept-disk', 'etcd2');
      expect([readdirSync(path), etcd2.etcdPids(), readRepairJournal(etcd2)]).toEqual([[], [], undefined]);
      execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=2g', 'replacement', path]);
      disks.set(path, { unmount: () => execFileSync('umount', ['-l', path]) } as unknown as SmallDisk);
      await world.waitForExplanation(etcd2, 'different file system');
      expect([readdirSync(path), readRepairJournal(etcd2)]).toEqual([[], undefined]);
      await expectExit(0, 'node', 'accept-disk', 'etcd2');
    });
    expect(walDirOn(etcd2)).toBe(join(path, 'a'));
  });

  test('restore creates new WALs on the WAL disks, and undo brings back the old data', async () => {
    const file = join(cluster.dir, 'saved.db');
    await etcdctl(cluster, etcd0, ['put', 'key', 'saved']);
    await etcdctl(cluster, etcd0, ['snapshot', 'save', file]);
    await etcdctl(cluster, etcd0, ['put', 'key', 'later']);
    const homes = members.map(homeOf);
    const walDirs = members.map(walDirOn);
    await expectExit(0, 'restore', file, ...confirmed);
    expect(await valueOfKey()).toBe('saved');
    expect(members.map(walDirOn)).toEqual(walDirs);
    for (const node of members) expect(homes).not.toContain(homeOf(node));
    await expectExit(0, 'restore', 'undo', ...confirmed);
    expect(await valueOfKey()).toBe('later');
    expect(members.map(walDirOn)).toEqual(walDirs);
    // Newer versions restore a snapshot of the old data instead, in order to raise the revision.
    if (cluster.binaries.version === '3.4.23') expect(members.map(homeOf)).toEqual(homes);
    await world.waitUntilHealthy(60_000, members);
  });

  test('apply refuses a walDir that is not mounted or that holds another WAL, and changes nothing', async () => {
    const stored = storedTopology();
    const pids = cluster.etcdPids();
    const foreign = join(diskOf(etcd0), 'foreign');
    mkdirSync(foreign);
    writeFileSync(join(foreign, '0000000000000000-0000000000000000.wal'), '');
    for (const walDir of [join(etcd0.dir, 'unmounted'), foreign]) await apply(6, { etcd0: walDir });
    expect([storedTopology(), cluster.etcdPids()]).toEqual([stored, pids]);
    expect(existsSync(join(etcd0.dir, 'unmounted'))).toBe(false);
  });

  test('apply moves a WAL to another directory, into the data directory and out of it without replacing members', async () => {
    const ids = await Promise.all(members.map((node) => world.memberId(node)));
    const old = [homeOf(etcd0), homeOf(etcd1)];
    const walDir = join(diskOf(etcd0), 'b');
    await world.roundWithoutOutage(() => apply(0, { etcd0: walDir, etcd1: undefined }), { of: members });
    expect([walDirOn(etcd0), homeOf(etcd1)]).toEqual([walDir, join(etcd1.dataDir, 'member')]);
    expect(old.filter(existsSync)).toEqual([]);
    expect(await Promise.all(members.map((node) => world.memberId(node)))).toEqual(ids);

    await world.roundWithoutOutage(() => apply(0, { etcd1: diskOf(etcd1) }), { of: members });
    expect(walDirOn(etcd1)).toBe(diskOf(etcd1));
    await expectExit(0, 'status');
  });

  test('recover rebuilds the cluster from one member with a separate WAL', async () => {
    await etcdctl(cluster, etcd0, ['put', 'key', 'last']);
    await cluster.killEverything();
    rmSync(homeOf(etcd1), { recursive: true });
    rmSync(etcd2.dataDir, { recursive: true });
    await cluster.startAgents(members);
    await expectExit(0, 'recover', '--from', 'etcd0', ...confirmed);
    await world.waitUntilHealthy(60_000, members);
    expect(await valueOfKey()).toBe('last');
    for (const node of members) expect(walDirOn(node)).toContain(diskOf(node));
  });

  test('a new node is refused until its WAL disk is mounted', async () => {
    const topology = parse(storedTopology());
    topology.nodes.push(spareEntry);
    cluster.writeTopology(stringify(topology));
    await expectExit(0, 'apply', '-f', cluster.topologyFile, '--no-converge', '--yes');
    await cluster.installTokens([spare.name]);
    await spare.startAgent();
    await expectExit(6, 'bootstrap', '--yes');
    expect([await world.list(members).then((list) => list?.length), existsSync(spare.dataDir)]).toEqual([
      3,
      false,
    ]);
    mount(diskOf(spare));
    await expectExit(0, 'bootstrap', '--yes');
    await world.waitUntilHealthy(60_000);
    expect(walDirOn(spare)).toBe(join(diskOf(spare), 'a'));
  });

  test('a one-member cluster gets a new WAL from bootstrap --reset, and keeps its data when apply moves the WAL', async () => {
    const single = await testCluster({ nodes: 1 });
    const node = single.nodes[0]!;
    const setWalDir = (walDir: string) => {
      const topology = parse(readFileSync(single.topologyFile, 'utf8'));
      single.writeTopology(stringify({ ...topology, etcd: { ...topology.etcd, walDir } }));
    };
    mount(diskOf(node));
    try {
      setWalDir(diskOf(node));
      await single.prepare();
      await single.must(['bootstrap', '--yes']);
      const first = homeOf(node);
      // Only an unfinished bootstrap without a quorum can be reset.
      await single.killEverything();
      rmSync(join(first, 'wal'), { recursive: true });
      await single.startAgents();
      const unfinished = { ...single.record(), completedAt: undefined };
      writeFileSync(join(single.stateDir, 'bootstrap.json'), JSON.stringify(unfinished));
      await single.must(['bootstrap', '--reset', '--yes']);
      expect(homeOf(node)).not.toBe(first);
      await etcdctl(single, node, ['put', 'key', 'kept']);
      setWalDir(join(diskOf(node), 'new'));
      await single.must(['apply', '-f', single.topologyFile, '--no-converge', '--yes']);
      expect(walDirOn(node)).toBe(join(diskOf(node), 'new'));
      expect(await etcdctl(single, node, ['get', 'key'])).toContain('kept');
    } finally {
      await single.killEverything();
    }
  });
});

function diskOf(node: TestNode): string {
  return join(node.dir, 'wal-disk');
}

function mount(path: string): void {
  const fail = (why: string) => expect.fail(why);
  disks.set(path, mountSmallDisk(path, '2g', fail));
}

/** The directory that contains the WAL that the node uses. */
function homeOf(node: TestNode): string {
  const wal = realpathSync(join(node.dataDir, 'member', 'wal'));
  expect(readdirSync(wal).filter((name) => name.endsWith('.wal'))).not.toEqual([]);
  return dirname(wal);
}

function walDirOn(node: TestNode): string {
  return dirname(homeOf(node));
}

function round(repaired: readonly TestNode[], fault: () => Promise<void>) {
  return world.round(fault, { repaired, of: members });
}

function storedTopology(): string {
  return readFileSync(join(cluster.stateDir, 'cluster.yaml'), 'utf8');
}

async function apply(code: number, walDirs: Readonly<Record<string, string | undefined>>): Promise<void> {
  const topology = parse(storedTopology());
  for (const node of topology.nodes) if (node.name in walDirs) node.walDir = walDirs[node.name];
  cluster.writeTopology(stringify(topology));
  await expectExit(code, 'apply', '-f', cluster.topologyFile, '--no-converge', '--yes');
}

async function expectExit(code: number, ...args: string[]): Promise<void> {
  const outcome = await cluster.coordinator(args);
  expect(outcome.code, `${describeOutcome(outcome)}\n${world.recentEvents()}`).toBe(code);
}

async function valueOfKey(): Promise<string> {
  return (await etcdctl(cluster, etcd0, ['get', 'key', '--print-value-only'])).trim();
}
