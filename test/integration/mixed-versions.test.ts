/** Members that run different etcd versions are still compared. The tests run in order. */
import { compareMembers } from '@etcd-agent/etcd';
import { beforeAll, describe, expect, test } from 'vitest';
import { etcdBinaries } from '../support/etcd-binaries.js';
import { type TestNode, waitFor } from '../support/index.js';
import { rotatingVersion } from '../support/rotation.js';
import { needs } from '../tools/needs.js';
import { readPastRepairs } from '../worlds/loopback/agent-record.js';
import { raiseAlarm } from '../worlds/loopback/etcd-access.js';
import { divergeStore } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

/** etcd0 runs the newer version. */
const cases = [
  [
    'etcd1',
    ...rotatingVersion([
      ['3.5.30', '3.5.37'],
      ['3.4.23', '3.5.30'],
    ] as const),
  ],
  [
    'etcd0',
    ...rotatingVersion([
      ['3.6.18', '3.7.5'],
      ['3.5.37', '3.6.18'],
    ] as const),
  ],
] as const;
const waitMs = 120_000;

let world: HealingWorld;
let upgraded: TestNode;

for (const [damagedNode, older, newer] of cases)
  describe.runIf(needs(`etcd ${older}`, `etcd ${newer}`))(
    `with etcd ${older} and ${newer}, and damage on ${damagedNode}`,
    () => {
      beforeAll(async () => {
        world = await HealingWorld.start({ version: older });
        upgraded = world.cluster.node('etcd0');
        await world.waitForVotes();
        await upgraded.terminateAgent();
        upgraded.configure({ etcdBinary: etcdBinaries(newer).etcd });
        await upgraded.startAgent();
        await upgraded.killEtcd();
        await until(`etcd ${newer}`, async () => (await world.status(upgraded))?.version === newer);
        await world.waitUntilHealthy(waitMs);
        return () => world.close();
      });

      test('healthy members of different versions match, so a false CORRUPT alarm ends without a repair', async () => {
        const admin = world.admin(upgraded);
        await admin.put('deleted', 'value');
        await admin.delete('deleted');
        await expectMatch();
        // Only some versions keep a deletion at the compaction revision.
        await admin.compact((await admin.status()).revision, waitMs);
        await admin.put('deleted', 'recreated');
        await expectMatch();
        await raiseAlarm(world.cluster, upgraded, 'CORRUPT', '0'.repeat(16));
        await until('the end of the alarm', async () => (await admin.alarms()).length === 0);
        expect(world.nodes.flatMap(readPastRepairs)).toEqual([]);
      });

      test('a wrong value is repaired although the versions differ and the membership lock has no lease', async () => {
        const damaged = world.cluster.node(damagedNode);
        const admin = world.admin(damaged);
        await admin.put('key', 'correct-value');
        await until('the damage', async () => {
          await divergeStore(damaged, 'correct-value');
          // This write also evicts the correct value from etcd's cache.
          await admin.put('/etcd-agent/lock/membership', 'stale');
          const read = await admin.get('key');
          return read.kind === 'found' && read.value === 'Correct-value';
        });
        // Every agent compares its member with the one that started last.
        await upgraded.killEtcd();
        await until('the repair', () => readPastRepairs(damaged).length > 0);
        await world.waitUntilHealthy(waitMs);
        expect(world.nodes.flatMap(readPastRepairs)).toMatchObject([{ rule: 'rejoinHashDiffers' }]);
        for (const node of world.nodes)
          expect(await world.admin(node).get('key')).toEqual({ kind: 'found', value: 'correct-value' });
        expect((await world.status(upgraded))?.version).toBe(newer);
        await world.waitForVotes();
      });
    },
  );

async function expectMatch(): Promise<void> {
  const admins = world.nodes.map((node) => world.admin(node));
  await Promise.all(admins.map((admin) => admin.linearizableRead()));
  const members = await Promise.all(admins.map(async (admin) => ({ admin, status: await admin.status() })));
  for (const method of ['hashKV', 'pages'] as const) {
    const hashes = await compareMembers(members, { method, needsHistory: false });
    if (hashes instanceof Error) throw hashes;
    expect(new Set(hashes.map(({ hash }) => hash)).size, method).toBe(1);
  }
}

function until<T>(what: string, check: Parameters<typeof waitFor<T>>[1]): Promise<T> {
  return world.withEventsOnFailure(waitFor(what, check, waitMs, 500));
}
