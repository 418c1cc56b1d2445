/**
 * A repair resumes after its agent, etcd or both are killed at any step. The coordinator does not run while the cluster
 * heals. `ETCD_AGENT_TEST_SEEDS=3,4,5 npm run test:all -- heal-interrupted` injects the faults at other random times.
 */
import { beforeAll, expect, test } from 'vitest';
import { type EtcdVersion, seeded } from '../../support/index.js';
import { wipe } from './faults.js';
import { HealingWorld } from './healing-world.js';
import { injectFaultAtEveryStage, injectFaultsAtRandom, type Victim } from './repair-faults.js';

const everyVictim: readonly Victim[] = ['agent and etcd', 'agent', 'etcd'];

/** The tests run in order on one three-member cluster. The simulation covers each kind of kill at every step. */
export function defineInterruptedRepairTests(version: EtcdVersion): void {
  let world: HealingWorld;

  beforeAll(async () => {
    world = await HealingWorld.start({ version });
    return () => world.close();
  });

  test.each(everyVictim)(
    'a wiped leader rejoins without losing writes, with its %s killed at every repair stage',
    async (victim) => {
      const leader = world.nodes[1]!;
      await world.makeLeader(leader);
      const oldId = await world.memberId(leader);
      let at: readonly string[] = [];
      await world.round(
        async () => {
          await wipe(leader, 'running');
          ({ at } = await injectFaultAtEveryStage(leader, victim, 90_000));
        },
        { repaired: [leader], withinMs: 90_000 },
      );
      world.expectRepaired(leader, /^rejoin/, oldId);
      // The agent keeps working while only its etcd is killed, so some stages finish before the test observes them.
      const stages = victim === 'etcd' ? ['joining'] : ['begun', 'removing', 'added', 'joining'];
      expect(at, 'stages at which a fault was injected').toEqual(expect.arrayContaining(stages));
    },
  );

  const seeds = (process.env.ETCD_AGENT_TEST_SEEDS ?? '1').split(',').map(Number);
  test.each(seeds)(
    'a wiped member rejoins without losing writes despite random kills during its repair (seed %i)',
    async (seed) => {
      const node = world.nodes[0]!;
      const oldId = await world.memberId(node);
      await world.round(
        async () => {
          await wipe(node, 'killed');
          const { at } = await injectFaultsAtRandom(node, seeded(seed), { times: 5, withinMs: 400 });
          expect(at, 'injected faults').not.toEqual([]);
        },
        { repaired: [node], withinMs: 90_000 },
      );
      world.expectRepaired(node, /^rejoin/, oldId);
    },
  );
}
