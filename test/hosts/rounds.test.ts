/**
 * Runs the five-node scenarios and then rounds of random faults on five hosts, while an application writes through
 * every member. ETCD_AGENT_TEST_SEED and ETCD_AGENT_TEST_ROUNDS override the seed and the number of rounds.
 */

import { afterAll, afterEach, test } from 'vitest';
import { scenarios } from '../scenarios/index.js';
import { fastHealing, HostsWorld } from '../worlds/hosts/hosts-world.js';
import { randomFaultRounds } from '../worlds/hosts/rounds.js';
import { runFaultRound } from '../worlds/hosts/run-round.js';
import { runScenario } from '../worlds/hosts/run-scenario.js';
import { agentFromPackage } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { initCoordinator } from './lab/operator.js';
import { fiveHostNames } from './lab/paths.js';

const seed = process.env.ETCD_AGENT_TEST_SEED ?? '1';
const count = Number(process.env.ETCD_AGENT_TEST_ROUNDS ?? '10');

await hostSuite(() => {}, defineTests, { names: fiveHostNames, equip: () => agentFromPackage });

function defineTests(lab: Lab): void {
  let world: HostsWorld;
  afterAll(() => world?.close());
  afterEach(({ task }) => {
    if (task.result?.state === 'fail')
      process.stderr.write(`rerun: npm run test:hosts -- --seed ${seed} --rounds ${count} rounds\n`);
  });

  test('five agents bootstrap a cluster', async () => {
    await initCoordinator(lab, fastHealing);
    world = await HostsWorld.start(lab);
  });

  const five = scenarios.filter(({ nodes, ends }) => nodes === 5 && ends.kind === 'healed');
  for (const each of five) test(each.name, () => runScenario(world, each));

  for (const round of randomFaultRounds(seed, count, fiveHostNames))
    test(`round ${round.number}: ${round.text}`, () => runFaultRound(world, round));
}
