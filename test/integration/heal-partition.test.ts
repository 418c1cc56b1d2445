/**
 * Network partitions: the minority takes no action, no member is replaced for being unreachable, and no write is lost.
 */
import { beforeAll, expect, test } from 'vitest';
import { rotatingEtcdVersion, sleep, waitFor } from '../support/index.js';
import { eventLines, latestEventSequence, readPastRepairs } from '../worlds/loopback/agent-record.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';
import type { HealingWorld } from '../worlds/loopback/healing-world.js';
import { NetworkPartitions } from '../worlds/loopback/partitions.js';

let partitions: NetworkPartitions;
let world: HealingWorld;

/** Longer than every policy delay that could trigger an action. */
const partitionMs = 6_000;

beforeAll(async () => {
  partitions = await NetworkPartitions.start({ version: rotatingEtcdVersion('3.3.25') });
  world = partitions.world;
  return () => partitions.close();
});

test('an isolated leader triggers no action, the majority accepts writes, and the member reconnects', async () => {
  const leader = await world.leader();
  const ids = () => Promise.all(world.nodes.map((node) => world.memberId(node)));
  const before = await ids();
  const others = world.nodes.filter((node) => node !== leader);
  const { events } = await world.round(async (writer) => {
    partitions.isolate(leader);
    await Promise.all([
      world.waitForExplanation(leader, 'linearizable reads are failing:'),
      ...others.map((node) => world.waitForExplanation(node, `both unreachable on ${leader.name}`)),
    ]);
    await sleep(partitionMs);
    // Two of three are a quorum: they accept writes while the old leader is still isolated.
    await writer.waitForWrites(5);
    expect(await waitFor('a member list', () => world.list(others))).toHaveLength(3);
    partitions.healAll();
  });
  expect(await ids()).toEqual(before);
  const acted = Object.values(events).flatMap((lines) => lines.filter((line) => /^decided/.test(line)));
  expect(acted).toEqual([]);
});

test('a member behind a one-way partition is not replaced, and recovers with the network', async () => {
  const [node] = await world.followers();
  const others = world.nodes.filter((each) => each !== node);
  const id = await world.memberId(node!);
  await world.round(async () => {
    partitions.cut([node!], others);
    await sleep(partitionMs);
    partitions.healAll();
  });
  expect(await world.memberId(node!)).toBe(id);
  expect(world.nodes.flatMap((each) => readPastRepairs(each))).toEqual([]);
});

test('an isolated, wiped member reports that it waits for quorum, and rejoins after the partition', async () => {
  const [node] = await world.followers();
  const others = world.nodes.filter((each) => each !== node);
  const oldId = await world.memberId(node!);
  const mark = latestEventSequence(node!);
  await world.round(
    async () => {
      partitions.isolate(node!);
      await wipeDataDir(node!, 'killed');
      await waitFor('the waiting event', () =>
        eventLines(node!, mark).some((line) => /^waiting rejoin.* quorum: /.test(line)),
      );
      await sleep(3_000);
      expect(eventLines(node!, mark).filter((line) => /^decided/.test(line))).toEqual([]);
      expect((await waitFor('a member list', () => world.list(others))).map(({ id }) => id)).toContain(oldId);
      partitions.healAll();
    },
    { repaired: [node!] },
  );
  world.expectRepaired(node!, 'rejoinDataGone', oldId);
});
