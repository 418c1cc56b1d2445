/**
 * Two simultaneous failures in a five-member cluster. etcd 3.5.29 and earlier add no member while a voter is
 * unreachable. Two broken members are therefore both removed first, and while a member is unresponsive, no member is
 * removed that could not be added back.
 */
import { beforeAll, expect, test } from 'vitest';
import { rotatingEtcd, sleep, type TestNode, waitFor } from '../support/index.js';
import { eventLines, newestEvent, repairsOf } from '../worlds/loopback/agent-record.js';
import { hang, wipe } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

const version = rotatingEtcd('3.5.30', '3.7.5', '3.4.23');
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
      await Promise.all([wipe(first, 'killed'), wipe(second, 'killed')]);
    },
    { repaired: [first, second], withinMs: 90_000 },
  );
  world.expectRepaired(first, 'rejoinDataGone', ids[0]!);
  world.expectRepaired(second, 'rejoinDataGone', ids[1]!);
});

test('a wiped member is repaired without removing another member that is temporarily unresponsive', async () => {
  const [broken, silent] = world.nodes as [TestNode, TestNode];
  const others = world.nodes.filter((node) => node !== broken && node !== silent);
  const oldId = await world.memberId(broken);
  const silentId = await world.memberId(silent);
  const mark = newestEvent(broken);
  const before = repairsOf(broken).length;
  await world.round(
    async () => {
      silent.pauseAgent();
      hang(silent);
      // Let the peers' requests time out, so that no observation from before the hang is used.
      await sleep(3_000);
      await wipe(broken, 'killed');
      if (addsWhileUnreachable) {
        await world.withEventsOnFailure(
          waitFor(
            'the repair while a member is unresponsive',
            () => repairsOf(broken).length > before,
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
        silentId,
      );
      process.kill(silent.etcdPid()!, 'SIGCONT');
      silent.resumeAgent();
    },
    addsWhileUnreachable ? { withinMs: 60_000 } : { repaired: [broken], withinMs: 90_000 },
  );
  world.expectRepaired(broken, 'rejoinDataGone', oldId);
  expect(await world.memberId(silent)).toBe(silentId);
});
