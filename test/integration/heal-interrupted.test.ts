/**
 * A repair resumes after its agent, etcd or both are killed at any step, and yields to an operator's manual replacement.
 * `ETCD_AGENT_TEST_SEEDS=3,4,5 npm run test:all -- heal-interrupted` injects the faults at other random times.
 */
import { beforeAll, expect, test } from 'vitest';
import { rotatingEtcdVersion, seededRandom, waitFor } from '../support/index.js';
import { readPastRepairs, readRepairJournal } from '../worlds/loopback/agent-record.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { replaceManually } from '../worlds/loopback/manual-replacement.js';
import {
  injectFaultAtEveryStage,
  injectFaultsAtRandom,
  type KillTarget,
} from '../worlds/loopback/repair-faults.js';

/** In order. Polling can miss a short stage, so any later stage also counts as reached. */
const stages = ['removing', 'quarantining', 'adding', 'added', 'joining', 'promoting', 'finishing'];

const version = rotatingEtcdVersion('3.5.30', '3.7.5', '3.6.18');
let world: HealingWorld;

beforeAll(async () => {
  world = await HealingWorld.start({ version });
  return () => world.close();
});

test.each<KillTarget>(['agent and etcd', 'agent'])(
  'a wiped leader rejoins without losing writes, with its %s killed at every repair stage',
  async (victim) => {
    const leader = world.nodes[1]!;
    await world.makeLeader(leader);
    const oldId = await world.memberId(leader);
    let at: readonly string[] = [];
    await world.round(
      async () => {
        await wipeDataDir(leader, 'running');
        ({ at } = await injectFaultAtEveryStage(leader, victim, 90_000));
      },
      { repaired: [leader], withinMs: 90_000 },
    );
    world.expectRepaired(leader, /^rejoin/, oldId);
    // On a busy machine, a short stage can finish before the test observes it.
    expect(at).toContain('joining');
    expect(at.length, `faults were injected at ${at}`).toBeGreaterThanOrEqual(3);
  },
);

const seeds = process.env.ETCD_AGENT_TEST_SEEDS?.split(',').map(Number) ?? [1];
test.each(seeds)(
  'a wiped member rejoins without losing writes despite random kills during its repair (seed %i)',
  async (seed) => {
    const node = world.nodes[0]!;
    const oldId = await world.memberId(node);
    await world.round(
      async () => {
        await wipeDataDir(node, 'killed');
        const { at } = await injectFaultsAtRandom(node, seededRandom(seed), { times: 5, withinMs: 400 });
        expect(at, 'injected faults').not.toEqual([]);
      },
      { repaired: [node], withinMs: 90_000 },
    );
    world.expectRepaired(node, /^rejoin/, oldId);
  },
);

for (const stage of ['added', 'removing'])
  test(`if an operator replaces a member while its agent is suspended mid-repair (stage ${stage}), the node ends with one healthy member`, async () => {
    const node = world.nodes[0]!;
    await world.round(async () => {
      await wipeDataDir(node, 'killed');
      const reached = stages.slice(stages.indexOf(stage));
      await waitFor(
        `the stage ${stage}`,
        () => reached.includes(readRepairJournal(node)?.stage ?? ''),
        30_000,
        1,
      );
      node.pauseAgent();
      await replaceManually(world, node);
      node.resumeAgent();
    });
  });

test('if an operator replaces a member while its idle agent is suspended, the resumed agent accepts it and starts no repair', async () => {
  const node = world.nodes[1]!;
  const before = readPastRepairs(node).length;
  let id = '';
  await world.round(async () => {
    node.pauseAgent();
    id = await replaceManually(world, node);
    node.resumeAgent();
  });
  expect(await world.memberId(node)).toBe(id);
  expect(readPastRepairs(node)).toHaveLength(before);
});
