/**
 * If etcd exits, hangs, loses its configuration or raises an alarm while its data is intact, it keeps its member ID. A
 * member whose store has diverged is replaced. Another cluster's data and an unknown disk are left untouched.
 */
import { existsSync, mkdirSync, renameSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import {
  freePorts,
  killAndWait,
  listDirectory,
  mountSmallDisk,
  rotatingEtcdVersion,
  type SmallDisk,
  sleep,
  startProgram,
  type TestNode,
  waitFor,
} from '../support/index.js';
import { eventLines, latestEventSequence, readPastRepairs } from '../worlds/loopback/agent-record.js';
import { changeMembers, etcdctl, raiseAlarm, withEtcdAdmin } from '../worlds/loopback/etcd-access.js';
import {
  deleteEtcdConfig,
  divergeStore,
  powerOff,
  suspendEtcd,
  wipeDataDir,
} from '../worlds/loopback/faults.js';
import {
  type FaultRoundOptions,
  type FaultRoundResult,
  HealingWorld,
} from '../worlds/loopback/healing-world.js';

const version = rotatingEtcdVersion('3.7.5');
let world: HealingWorld;

beforeAll(async () => {
  world = await HealingWorld.start({ version });
  return () => world.close();
});

test('a killed follower and a killed leader are restarted with the same member IDs', async () => {
  const [follower, leader] = world.nodes;
  await world.makeLeader(leader!);
  await roundWithoutRepair(async () => {
    await Promise.all([follower!.killEtcd(), leader!.killEtcd()]);
  });
});

test('a leader that hangs is restarted', () => expectRestartAfterHang('leader'));

test('a follower that hangs is restarted', { tags: 'extended' }, () => expectRestartAfterHang('follower'));

async function expectRestartAfterHang(hungRole: 'leader' | 'follower'): Promise<void> {
  const [follower, leader] = world.nodes;
  await world.makeLeader(leader!);
  const node = hungRole === 'leader' ? leader! : follower!;
  const { events } = await roundWithoutRepair(() => suspendEtcd(node));
  expect(events[node.name]!.join('\n')).toContain('done unhang restartEtcd');
  expect((await world.cluster.coordinator(['explain', node.name])).stdout).not.toContain('etcd crashed');
}

// Older versions retain 5,000 log entries for a joining member, so they would send no snapshot here.
if (/^3\.[67]\./.test(version)) {
  test('a wiped member that catches up from a raft snapshot rejoins without a publish timeout', {
    tags: 'extended',
  }, async () => {
    const [node, other] = world.nodes as [TestNode, TestNode, TestNode];
    const id = await world.memberId(node);
    await withEtcdAdmin(world.cluster, other, async (admin) => {
      for (let round = 0; round < 30; round += 1)
        await Promise.all(Array.from({ length: 50 }, (_, key) => admin.put(`filler${key}`, `${round}`)));
    });
    // No client writes, so the leader sends its snapshot when it has the new member's name to replicate.
    const repairs = readPastRepairs(node).length;
    await wipeDataDir(node, 'killed');
    await world.withEventsOnFailure(
      waitFor('the repair', () => readPastRepairs(node).length > repairs, 60_000, 100),
    );
    await world.waitUntilHealthy(60_000);
    world.expectRepaired(node, 'rejoinDataGone', id);
    const log = node.read('agent', 'etcd.log');
    expect(log).toContain('"applied snapshot"');
    expect(log).not.toContain('failed to publish local member');
  });
}

test('a deleted etcd configuration directory is restored with identical files', async () => {
  const node = world.nodes[0]!;
  const names = ['etcd.conf', 'etcd.pem', 'etcd-key.pem', 'etcd-root-ca.pem', 'peer.pem', 'peer-key.pem'];
  // A repair lists the initial cluster in the order of the member IDs. etcd ignores that order.
  const sortMembers = (text?: string) =>
    text?.replace(/(?<=^ETCD_INITIAL_CLUSTER=")[^"]*/m, (list) => list.split(',').sort().join());
  const read = () => names.map((name) => sortMembers(node.read('etc', name)));
  const before = read();
  const { events } = await roundWithoutRepair(() => deleteEtcdConfig(node));
  expect(read()).toEqual(before);
  expect(events[node.name]!.join('\n')).toContain('done restoreFiles');
});

test('a learner or voter that is added but never started is removed by a single agent', {
  tags: 'extended',
}, async () => {
  const [port] = await freePorts(1);
  for (const more of version === '3.3.25' ? [[]] : [['--learner'], []]) {
    const { events } = await roundWithoutRepair(async () => {
      const url = `--peer-urls=https://127.0.0.1:${port}`;
      await changeMembers(world.cluster, world.nodes[0]!, 'add', 'ghost', url, ...more);
    });
    const removers = Object.values(events).filter((lines) => lines.join('\n').includes('done removeOrphan'));
    expect(removers).toHaveLength(1);
  }
});

test('NOSPACE triggers no repair, and a member wiped during the alarm rejoins without clearing it', {
  tags: 'extended',
}, async () => {
  const [node, other] = world.nodes;
  const id = await world.memberId(node!);
  const mark = latestEventSequence(other!);
  const repairs = readPastRepairs(node!).length;
  await raiseAlarm(world.cluster, other!, 'NOSPACE', id);
  await waitFor(
    'the waiting event',
    () => eventLines(other!, mark).some((line) => /^waiting noSpace .*NOSPACE/.test(line)),
    90_000,
  );
  expect(readPastRepairs(node!)).toHaveLength(repairs);
  await wipeDataDir(node!, 'killed');
  await world.withEventsOnFailure(
    waitFor('the repair', () => readPastRepairs(node!).length > repairs, 60_000, 100),
  );
  await world.waitUntilHealthy(60_000);
  expect(await world.admin(other!).alarms()).toEqual([{ memberId: id, type: 'NOSPACE' }]);
  await etcdctl(world.cluster, other!, ['alarm', 'disarm']);
});

test('if authentication denies the agents access, a wiped member rejoins only after they get a role', {
  tags: 'extended',
}, async () => {
  const [node, other] = world.nodes as [TestNode, TestNode, TestNode];
  const query = (...args: string[]) => etcdctl(world.cluster, other, args);
  const id = await world.memberId(node);
  // Simulate agents set up by an older coordinator, which have no client certificates of their own.
  for (const { stateDir } of world.nodes) rmSync(join(stateDir, 'certificates', 'etcd-client.pem'));
  for (const args of ['user add root:x', 'role add root', 'user grant-role root root', 'auth enable'])
    await query(...args.split(' '));
  const mark = latestEventSequence(node);
  try {
    const hasReported = (rule: string) => () =>
      eventLines(node, mark).some((line) => line.startsWith(`waiting ${rule} `));
    await world.withEventsOnFailure(waitFor('the accessDenied event', hasReported('accessDenied')));
    await wipeDataDir(node, 'killed');
    await world.withEventsOnFailure(
      waitFor('the repair to be reported as waiting', hasReported('rejoinDataGone')),
    );
    await sleep(2_000);
    const newEvents = eventLines(node, mark);
    expect(newEvents.filter((line) => /^(decided|done|failed) /.test(line))).toEqual([]);
    expect(newEvents.join('\n')).not.toContain('quorumLost');
    expect((await waitFor('the members', () => world.list([other]))).map((member) => member.id)).toContain(
      id,
    );
    const grantAgentRole = async () => {
      await query('user', 'add', ...(version === '3.3.25' ? ['etcd:unknown'] : ['etcd', '--no-password']));
      await query('user', 'grant-role', 'etcd', 'root');
    };
    await world.round(grantAgentRole, { repaired: [node] });
    world.expectRepaired(node, 'rejoinDataGone', id);
  } finally {
    await query('auth', 'disable');
  }
});

test('a member whose store silently diverges is detected and rejoins, and healthy members can restart', async () => {
  await world.waitForVotes();
  const [diverged, ...good] = world.nodes as [TestNode, TestNode, TestNode];
  const oldId = await world.memberId(diverged);
  const value = 'a-value-of-which-a-byte-will-be-another';
  await withEtcdAdmin(world.cluster, good[0]!, (admin) => admin.put('silently', value));
  // Corrupt the store while etcd runs, as a faulty disk or memory would.
  await waitFor('the value in the store', async () => (await divergeStore(diverged, value)) > 0);
  for (const node of good) {
    await node.killEtcd();
    await world.waitUntilHealthy(60_000);
  }
  await world.withEventsOnFailure(
    waitFor('the repair', () => readPastRepairs(diverged).at(-1)?.oldMemberId === oldId, 120_000, 100),
  );
  await world.waitUntilHealthy(60_000);
  world.expectRepaired(diverged, 'rejoinHashDiffers', oldId);
  const read = await withEtcdAdmin(world.cluster, diverged, (admin) => admin.get('silently'));
  expect(read).toEqual({ kind: 'found', value });
});

test("the agent neither starts etcd on another cluster's data nor moves it, and starts the member once its own data is back", async () => {
  const node = world.nodes[0]!;
  const own = join(node.dir, 'own-data');
  await roundWithoutRepair(async () => {
    await powerOff(node);
    renameSync(node.dataDir, own);
    await createForeignDataDir(world, node);
    const mark = latestEventSequence(node);
    await node.startAgent();
    await world.withEventsOnFailure(
      waitFor('the waiting event', () =>
        eventLines(node, mark).some((line) => /^waiting foreignData/.test(line)),
      ),
    );
    await sleep(3_000);
    expect(eventLines(node, mark).filter((line) => /^(decided|done) /.test(line))).toEqual([]);
    expect(node.etcdPids()).toEqual([]);
    expect(existsSync(join(node.dataDir, 'member', 'wal'))).toBe(true);
    rmSync(node.dataDir, { recursive: true });
    renameSync(own, node.dataDir);
  });
});

test('a new empty disk is used only after accept-disk, and low space on it is reported', async (context) => {
  const node = world.nodes[0]!;
  const [, other] = world.nodes;
  const oldId = await world.memberId(node);
  await powerOff(node);
  const mark = latestEventSequence(node);
  const disk = mountSmallDisk(node.dataDir, '600m', (why) => context.skip(why));
  try {
    await node.startAgent();
    await world.withEventsOnFailure(
      waitFor('the waiting event', () =>
        eventLines(node, mark).some((line) => /^waiting newDisk/.test(line)),
      ),
    );
    await sleep(3_000);
    expect(eventLines(node, mark).filter((line) => /^(decided|done) /.test(line))).toEqual([]);
    expect((await waitFor('the members', () => world.list([other!]))).map(({ id }) => id)).toContain(oldId);
    const accept = ['node', 'accept-disk', node.name];
    await world.round(async () => void (await world.cluster.must(accept)), { repaired: [node] });
    world.expectRepaired(node, 'rejoinDataGone', oldId);
    await reportsLowSpaceAndCrashes(node, disk);
  } finally {
    // Unmounting destroys this member's data, so this test must run last.
    await powerOff(node);
    disk.unmount();
  }
});

async function reportsLowSpaceAndCrashes(node: TestNode, disk: SmallDisk): Promise<void> {
  const status = (code: number) =>
    waitFor(
      `status to exit ${code} with every member healthy`,
      async () => {
        const outcome = await world.cluster.coordinator(['status']);
        return outcome.code === code && outcome.stdout.includes('3 of 3 voters healthy') && outcome;
      },
      60_000,
      500,
    );
  const log = join(disk.path, 'application.log');
  writeFileSync(log, Buffer.alloc(statfsSync(disk.path).bavail * 4_096 - 200 * 1024 ** 2));
  for (const _ of [1, 2]) await roundWithoutRepair(() => node.killEtcd());
  const { stdout, stderr } = await status(3);
  const explained = (await world.cluster.must(['explain', node.name])).stdout;
  for (const text of [stdout + stderr, explained]) {
    expect(text).toMatch(/the data disk has \d+ MiB free, but etcd needs at least 256 MiB/);
    expect(text).toContain('etcd crashed 2 times in the last 10 min');
    expect(text).toContain(`df -h ${node.dataDir}`);
    expect(text).not.toContain('no action needed');
  }
  rmSync(log);
  await status(0);
}

/** Runs a round and asserts that no member ID changed and no repair ran. */
async function roundWithoutRepair(
  fault: () => Promise<void>,
  roundOptions: FaultRoundOptions = {},
): Promise<FaultRoundResult> {
  const ids = async () => Promise.all(world.nodes.map((node) => world.memberId(node)));
  const repairs = () => world.nodes.map((node) => readPastRepairs(node).length);
  const before = { ids: await ids(), repairs: repairs() };
  const round = await world.round(fault, roundOptions);
  expect({ ids: await ids(), repairs: repairs() }).toEqual(before);
  return round;
}

/** Creates the data directory of a single-member cluster with a real etcd that no agent manages. */
async function createForeignDataDir(world: HealingWorld, node: TestNode): Promise<void> {
  mkdirSync(node.dataDir, { mode: 0o700 });
  const [client, peer] = await freePorts(2);
  const url = `http://127.0.0.1:${peer}`;
  const args = [
    ...['--data-dir', node.dataDir, '--name', 'stranger', '--initial-cluster', `stranger=${url}`],
    ...['--listen-peer-urls', url, '--initial-advertise-peer-urls', url],
    ...['--listen-client-urls', `http://127.0.0.1:${client}`],
    ...['--advertise-client-urls', `http://127.0.0.1:${client}`],
  ];
  const foreignEtcd = startProgram(world.cluster.binaries.etcd, args);
  // etcd creates the WAL last, and the WAL identifies the cluster and member.
  const wal = join(node.dataDir, 'member', 'wal');
  await waitFor(
    'etcd to create its WAL',
    () => listDirectory(wal).some((name) => name.endsWith('.wal')),
    60_000,
  );
  await killAndWait(foreignEtcd.pid);
}
