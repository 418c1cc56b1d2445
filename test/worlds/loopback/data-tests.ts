/**
 * A member's data is lost, corrupt or rolled back, or the member is removed. Its agent must rejoin it to the cluster
 * without losing an acknowledged write. These tests run on each etcd version.
 */
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { type EtcdVersion, sleep, type TestNode, waitFor } from '../../support/index.js';
import { eventLines, newestEvent, repairsOf } from './agent-record.js';
import { changeMembers, etcdctl, raiseAlarm, withEtcdAdmin } from './etcd-access.js';
import {
  copyDisk,
  copyRunning,
  corruptWal,
  divergeStore,
  hang,
  powerOff,
  removeDataDir,
  rollBack,
  shortenRecord,
  truncateDb,
  wipe,
} from './faults.js';
import { HealingWorld } from './healing-world.js';

/** Before etcd 3.4, the member status omits alarms, so agents poll for them once a minute. */
const alarmTimeoutMs = 90_000;

type Role = 'leader' | 'follower';
/** The role of the member that each test breaks. */
const defaultRoles = {
  killed: 'follower',
  running: 'leader',
  walDamaged: 'leader',
  dbDamaged: 'follower',
  removed: 'leader',
  different: 'follower',
  rolledBack: 'follower',
  shortened: 'leader',
  replaced: 'follower',
} as const satisfies Record<string, Role>;
type CaseName = keyof typeof defaultRoles;

export interface DataTestOptions {
  /** Breaks a leader in the tests that break a follower by default, and vice versa. */
  readonly swapped?: boolean;
}

/** The tests run in order on one three-member cluster. */
export function defineDataTests(version: EtcdVersion, { swapped = false }: DataTestOptions = {}): void {
  const roleIn = (name: CaseName) => (swapped ? otherRole(defaultRoles[name]) : defaultRoles[name]);
  const roleTest = (
    name: CaseName,
    title: (role: Role) => string,
    body: (role: Role) => Promise<void>,
    msMax?: number,
  ) => {
    test(title(roleIn(name)), () => body(roleIn(name)), msMax);
  };
  let world: HealingWorld;
  let copy: string;

  beforeAll(async () => {
    world = await HealingWorld.start({ version });
    // Copy the disk now for the rollback test. By the time it runs, the peers have observed this member for long
    // enough.
    const old = world.nodes[2]!;
    await powerOff(old);
    copy = copyDisk(old);
    await old.startAgent();
    await world.waitUntilHealthy(30_000);
    return () => world.close();
  });

  /** Gives one of the first two nodes `role`, and the other node the opposite role. */
  async function assignRoles(role: Role): Promise<readonly [broken: TestNode, other: TestNode]> {
    const [first, second] = world.nodes as [TestNode, TestNode, TestNode];
    await world.makeLeader(second);
    return role === 'leader' ? [second, first] : [first, second];
  }

  roleTest(
    'killed',
    (role) => `a ${role} that is wiped and killed rejoins with a new member ID`,
    async (role) => {
      const [broken] = await assignRoles(role);
      const oldId = await world.memberId(broken);
      await world.round(() => wipe(broken, 'killed'), { repaired: [broken] });
      // If etcd was starting during the deletion, it starts empty, and the agent diagnoses it from its first log lines.
      world.expectRepaired(broken, /^rejoin(DataGone|Corrupt)$/, oldId);
      expect(await world.memberId(broken)).not.toBe(oldId);
    },
  );

  roleTest(
    'running',
    (role) => `a ${role} rejoins after its data is deleted while it runs`,
    async (role) => {
      const [broken] = await assignRoles(role);
      const oldId = await world.memberId(broken);
      await world.round(() => wipe(broken, 'running'), { repaired: [broken] });
      world.expectRepaired(broken, 'rejoinDataGone', oldId);
    },
  );

  roleTest(
    'walDamaged',
    (role) => `a ${role} with a corrupt WAL rejoins, and its data is quarantined`,
    async (role) => {
      const [broken] = await assignRoles(role);
      const oldId = await world.memberId(broken);
      await world.round(() => corruptWal(broken), { repaired: [broken] });
      world.expectRepaired(broken, 'rejoinCorrupt', oldId);
      expect(world.quarantinesOfLastRepair(broken)).toHaveLength(1);
    },
  );

  roleTest(
    'dbDamaged',
    (role) => `a ${role} with a truncated database rejoins, as does a member without a data directory`,
    async (role) => {
      const [cutOff, gone] = await assignRoles(role);
      const ids = await Promise.all([cutOff, gone].map((node) => world.memberId(node)));
      await world.round(() => truncateDb(cutOff), { repaired: [cutOff] });
      world.expectRepaired(cutOff, 'rejoinCorrupt', ids[0]!);
      if (role === 'follower') await world.makeLeader(gone);
      await world.round(() => removeDataDir(gone), { repaired: [gone] });
      world.expectRepaired(gone, /^rejoin(DataGone|Corrupt)$/, ids[1]!);
    },
  );

  roleTest(
    'removed',
    (role) => `a ${role} that is removed with etcdctl rejoins`,
    async (role) => {
      const [removed, other] = await assignRoles(role);
      const oldId = await world.memberId(removed);
      await world.round(() => changeMembers(world.cluster, other, 'remove', oldId), { repaired: [removed] });
      world.expectRepaired(removed, 'rejoinRemoved', oldId);
    },
  );

  roleTest(
    'different',
    (role) => `a ${role} with a diverged store rejoins, and the CORRUPT alarm is cleared`,
    async (role) => expectDivergedMemberRepaired(world, role, await assignRoles(role)),
    300_000,
  );

  roleTest(
    'rolledBack',
    (role) => `a ${role} whose host boots with an older disk rejoins instead of starting on stale data`,
    async (role) => {
      const [other, , old] = world.nodes as [TestNode, TestNode, TestNode];
      await world.makeLeader(role === 'leader' ? old : other);
      const oldId = await world.memberId(old);
      const mark = newestEvent(old);
      await world.round(
        async () => {
          await powerOff(old);
          rollBack(old, copy);
          await old.startAgent();
        },
        { repaired: [old] },
      );
      world.expectRepaired(old, 'rejoinRolledBack', oldId);
      expect(eventLines(old, mark).filter((line) => line.includes(' startEtcd: '))).toEqual([]);
    },
  );

  roleTest(
    'shortened',
    (role) => `a ${role} whose host boots with a bit flip in its WAL rejoins instead of truncating the log`,
    async (role) => {
      const [broken] = await assignRoles(role);
      const oldId = await world.memberId(broken);
      const mark = newestEvent(broken);
      await world.round(
        async () => {
          await powerOff(broken);
          shortenRecord(broken.dataDir);
          await broken.startAgent();
        },
        { repaired: [broken] },
      );
      world.expectRepaired(broken, 'rejoinCorrupt', oldId);
      expect(eventLines(broken, mark).filter((line) => line.includes(' startEtcd: '))).toEqual([]);
    },
  );

  roleTest(
    'replaced',
    (role) => `a ${role} rejoins after its data is replaced with an older copy and it is killed`,
    async (role) => {
      const [broken] = await assignRoles(role);
      const oldId = await world.memberId(broken);
      const older = copyRunning(broken);
      await world.round(
        async () => {
          // The agent samples the WAL position once a second.
          await sleep(2_500);
          hang(broken);
          rollBack(broken, older);
          await broken.killEtcd();
        },
        { repaired: [broken] },
      );
      world.expectRepaired(broken, 'rejoinRolledBack', oldId);
    },
  );
}

/** Changes a value in one member's store and raises the CORRUPT alarm. The member must rejoin with its peers' data. */
async function expectDivergedMemberRepaired(
  world: HealingWorld,
  role: Role,
  [divergedNode, other]: readonly [broken: TestNode, other: TestNode],
): Promise<void> {
  const oldId = await world.memberId(divergedNode);
  await withEtcdAdmin(world.cluster, other, (admin) => admin.put('watched', 'value-to-be-changed'));
  await waitFor('the value to be replicated', async () => {
    const revision = (await world.status(divergedNode))?.revision;
    return revision !== undefined && revision === (await world.status(other))?.revision;
  });
  await powerOffAfterCommit(world, divergedNode);
  expect(divergeStore(divergedNode, 'value-to-be-changed')).toBeGreaterThan(0);
  await divergedNode.startAgent();
  await world.waitUntilHealthy(30_000);
  if (role === 'leader') await world.makeLeader(divergedNode);
  const before = repairsOf(divergedNode).length;
  await raiseAlarm(world.cluster, other, 'CORRUPT', '0'.repeat(16));
  await world.withEventsOnFailure(
    waitFor('the repair', () => repairsOf(divergedNode).length > before, alarmTimeoutMs, 100),
  );
  world.expectRepaired(divergedNode, 'rejoinHashDiffers', oldId);
  await world.waitUntilHealthy(30_000);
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
}

function otherRole(role: Role): Role {
  return role === 'leader' ? 'follower' : 'leader';
}

/**
 * After a SIGKILL, WAL replay would overwrite changes to uncommitted keys. Saving a snapshot makes etcd commit its
 * store.
 */
async function powerOffAfterCommit({ cluster }: HealingWorld, node: TestNode): Promise<void> {
  await etcdctl(cluster, node, ['snapshot', 'save', join(cluster.dir, `commit-${performance.now()}.db`)]);
  await powerOff(node);
}
