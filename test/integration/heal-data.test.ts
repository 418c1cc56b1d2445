/**
 * A member's data is lost, corrupt or rolled back, or the member is removed. Its agent must rejoin it to the cluster
 * without losing an acknowledged write. heal-quorum.test.ts covers hosts that boot with bad data.
 */
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { rotatingEtcdVersion, type TestNode, waitFor } from '../support/index.js';
import { readPastRepairs } from '../worlds/loopback/agent-record.js';
import { changeMembers, etcdctl, raiseAlarm, withEtcdAdmin } from '../worlds/loopback/etcd-access.js';
import {
  copyLiveDataDir,
  corruptWal,
  divergeStore,
  powerOff,
  removeDataDir,
  rollBackDataDir,
  suspendEtcd,
  truncateDb,
  wipeDataDir,
} from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

const alarmTimeoutMs = 90_000;

type Role = 'leader' | 'follower';

const version = rotatingEtcdVersion('3.3.25', '3.7.5', '3.6.18');
let world: HealingWorld;

beforeAll(async () => {
  world = await HealingWorld.start({ version });
  return () => world.close();
});

/** Gives one of the first two nodes `role`, and the other node the opposite role. */
async function assignRoles(role: Role): Promise<readonly [broken: TestNode, other: TestNode]> {
  const [first, second] = world.nodes as [TestNode, TestNode, TestNode];
  await world.makeLeader(second);
  return role === 'leader' ? [second, first] : [first, second];
}

test.each<Role>(['leader', 'follower'])(
  'a %s that is wiped and killed rejoins with a new member ID',
  async (role) => {
    const [broken] = await assignRoles(role);
    const oldId = await world.memberId(broken);
    await world.round(() => wipeDataDir(broken, 'killed'), { repaired: [broken] });
    // If etcd was starting during the deletion, it starts empty, and the agent diagnoses it from its first log lines.
    world.expectRepaired(broken, /^rejoin(DataGone|Corrupt)$/, oldId);
    expect(await world.memberId(broken)).not.toBe(oldId);
  },
);

test('a follower with a corrupt WAL rejoins, and its data is quarantined', async () => {
  const [broken] = await assignRoles('follower');
  const oldId = await world.memberId(broken);
  await world.round(() => corruptWal(broken), { repaired: [broken] });
  world.expectRepaired(broken, 'rejoinCorrupt', oldId);
  expect(world.quarantinesOfLastRepair(broken)).toHaveLength(1);
});

test('a leader with a truncated database rejoins, as does a member without a data directory', async () => {
  const [cutOff, gone] = await assignRoles('leader');
  const ids = await Promise.all([cutOff, gone].map((node) => world.memberId(node)));
  await world.round(() => truncateDb(cutOff), { repaired: [cutOff] });
  world.expectRepaired(cutOff, 'rejoinCorrupt', ids[0]!);
  await world.round(() => removeDataDir(gone), { repaired: [gone] });
  world.expectRepaired(gone, /^rejoin(DataGone|Corrupt)$/, ids[1]!);
});

test('a follower that is removed with etcdctl rejoins', async () => {
  const [removed, other] = await assignRoles('follower');
  const oldId = await world.memberId(removed);
  await world.round(() => changeMembers(world.cluster, other, 'remove', oldId), { repaired: [removed] });
  world.expectRepaired(removed, 'rejoinRemoved', oldId);
});

test('a leader with a diverged store rejoins, and the CORRUPT alarm is cleared', async () => {
  await world.waitForVotes();
  const [divergedNode, other] = await assignRoles('leader');
  const oldId = await world.memberId(divergedNode);
  await withEtcdAdmin(world.cluster, other, (admin) => admin.put('watched', 'value-to-be-changed'));
  await waitFor('the value to be replicated', async () => {
    const revision = (await world.status(divergedNode))?.revision;
    return revision !== undefined && revision === (await world.status(other))?.revision;
  });
  await powerOffAfterCommit(world, divergedNode);
  expect(await divergeStore(divergedNode, 'value-to-be-changed')).toBeGreaterThan(0);
  await divergedNode.startAgent();
  await world.waitUntilHealthy(60_000);
  await world.makeLeader(divergedNode);
  const before = readPastRepairs(divergedNode).length;
  await raiseAlarm(world.cluster, other, 'CORRUPT', '0'.repeat(16));
  await world.withEventsOnFailure(
    waitFor('the repair', () => readPastRepairs(divergedNode).length > before, alarmTimeoutMs, 100),
  );
  world.expectRepaired(divergedNode, 'rejoinHashDiffers', oldId);
  await world.waitUntilHealthy(60_000);
  await world.withEventsOnFailure(
    waitFor(
      'the alarm to be cleared',
      async () => (await world.admin(other).alarms()).length === 0,
      alarmTimeoutMs,
      100,
    ),
  );
  const read = await withEtcdAdmin(world.cluster, divergedNode, (admin) => admin.get('watched'));
  expect(read).toEqual({ kind: 'found', value: 'value-to-be-changed' });
});

test('a leader rejoins after its data is replaced with an older copy and it is killed', async () => {
  const [broken] = await assignRoles('leader');
  const oldId = await world.memberId(broken);
  const older = copyLiveDataDir(broken);
  await world.round(
    async () => {
      // The first new WAL position may have been read before the copy.
      for (let updates = 0; updates < 2; updates += 1) {
        const previous = broken.read('run', 'cleared');
        await waitFor('a newer WAL position', () => broken.read('run', 'cleared') !== previous);
      }
      await suspendEtcd(broken);
      rollBackDataDir(broken, older);
      await broken.killEtcd();
    },
    { repaired: [broken] },
  );
  world.expectRepaired(broken, 'rejoinRolledBack', oldId);
});

/**
 * After a SIGKILL, WAL replay would overwrite changes to uncommitted keys. Saving a snapshot makes etcd commit its
 * store.
 */
async function powerOffAfterCommit({ cluster }: HealingWorld, node: TestNode): Promise<void> {
  await etcdctl(cluster, node, ['snapshot', 'save', join(cluster.dir, `commit-${performance.now()}.db`)]);
  await powerOff(node);
}
