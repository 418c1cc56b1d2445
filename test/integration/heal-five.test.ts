/**
 * Two simultaneous failures in a five-member cluster. etcd 3.5.29 and earlier add no member while a voter is
 * unreachable. Two broken members are therefore both removed first, and while a member is unresponsive, no member is
 * removed that could not be added back.
 */
import { beforeAll, expect, test } from 'vitest';
import { rotatingEtcdVersion, sleep, type TestNode, waitFor } from '../support/index.js';
import { eventLines, latestEventSequence, readPastRepairs } from '../worlds/loopback/agent-record.js';
import { suspendEtcd, wipeDataDir } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

const version = rotatingEtcdVersion('3.5.30', '3.7.5', '3.4.23');
const addsWhileUnreachable = version >= '3.5.30';
let world: HealingWorld;

beforeAll(async () => {
  world = await HealingWorld.start({ version, nodes: 5 });
  return () => world.close();
});

test('the leader and a follower both rejoin after being wiped simultaneously', async () => {
  const [first, second] = world.nodes as [TestNode, TestNode];
  await world.makeLeader(second);
  const ids = await Promise.all([first, second].map((node) => world.memberId(node)));
  await world.round(
    async () => {
      await Promise.all([wipeDataDir(first, 'killed'), wipeDataDir(second, 'killed')]);
    },
    { repaired: [first, second], withinMs: 90_000 },
  );
  world.expectRepaired(first, 'rejoinDataGone', ids[0]!);
  world.expectRepaired(second, 'rejoinDataGone', ids[1]!);
});

test('a wiped member is repaired without removing another member that is temporarily unresponsive', async () => {
  const [broken, unreachable] = world.nodes as [TestNode, TestNode];
  const others = world.nodes.filter((node) => node !== broken && node !== unreachable);
  const oldId = await world.memberId(broken);
  const unreachableId = await world.memberId(unreachable);
  const mark = latestEventSequence(broken);
  const before = readPastRepairs(broken).length;
  await world.round(
    async () => {
      unreachable.pauseAgent();
      await suspendEtcd(unreachable);
      // Let the peers' requests time out, so that no observation from before the hang is used.
      await sleep(3_000);
      await wipeDataDir(broken, 'killed');
      if (addsWhileUnreachable) {
        await world.withEventsOnFailure(
          waitFor(
            'the repair while a member is unresponsive',
            () => readPastRepairs(broken).length > before,
            60_000,
            100,
          ),
        );
      } else {
        // Use `explain`, because the agent does not repeat an event that it recorded in the last minute.
        await waitFor(
          'explain to name the unresponsive member',
          async () => {
            const { stdout } = await world.cluster.coordinator(['explain', broken.name]);
            return /forecast: .*coordinator --state \S+ member remove etcd1/.test(stdout);
          },
          60_000,
        );
        await sleep(3_000);
        expect(eventLines(broken, mark).filter((line) => !line.startsWith('waiting'))).toEqual([]);
        expect((await waitFor('a member list', () => world.list(others))).map(({ id }) => id)).toContain(
          oldId,
        );
      }
      expect((await waitFor('a member list', () => world.list(others))).map(({ id }) => id)).toContain(
        unreachableId,
      );
      process.kill(unreachable.etcdPid()!, 'SIGCONT');
      unreachable.resumeAgent();
    },
    addsWhileUnreachable ? { withinMs: 60_000 } : { repaired: [broken], withinMs: 90_000 },
  );
  world.expectRepaired(broken, 'rejoinDataGone', oldId);
  expect(await world.memberId(unreachable)).toBe(unreachableId);
});
