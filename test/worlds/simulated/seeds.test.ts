/**
 * Runs hundreds of seeds and every scenario, and checks that no healing invariant is violated. A failure prints the
 * command that reproduces it. The seeds are fixed, so a failure points to the change under test. random-seeds.test.ts
 * runs others in each rotation.
 */
import { describe, expect, it } from 'vitest';
import { scenarios } from '../../scenarios/index.js';
import { expectNoFailures } from './expect-no-failures.js';
import { faultPairJobs, scenarioJobs, seedJobs } from './jobs.js';
import {
  bootSeedPrefix,
  damageSeedPrefix,
  forcedSeedPrefix,
  maintenanceSeedPrefix,
  operatorSeedPrefixes,
  slownessSeedPrefix,
} from './run-seed.js';

const seeds = 300;
/** Regression seeds that restore the whole cluster under faults. `npm run sim -- --restores` runs any number. */
const restores = [37, 42, 95, 141];
/** The number of seeds that change a running cluster during repairs. `npm run sim -- --changes` runs any number. */
const changes = 20;
/** An agent is suspended between approving a restart and performing it. */
const sleepyRestart = 3_335;
/** A replacement's agent is killed after it has stored its spec, but before it has installed etcd's unit. */
const killedBeforeUnit = 12_000_191;
/** Two members are replaced without a lock, with a leader change in between. */
const withoutLock = 137_151_630;
/** A round ends with a replacement request, and the next round wipes another member. The two must not overlap. */
const lateReplacements = [991_088_716, 991_089_088];
/** `npm run sim -- --maintenance` runs any number. */
const maintenanceSeeds = 15;
/** One seed for each situation. `npm run sim -- --slowness` runs any number. */
const slownessSeeds = 6;
/** A disk is rolled back while a slow leader makes every read time out. */
const rollbackWithoutReads = 920_012;
/** One seed for each way to receive a database. `npm run sim -- --damage` runs any number. */
const damageSeeds = 7;
/** Two seeds for each situation. `npm run sim -- --forced` runs any number. */
const forcedSeeds = 14;
/** Each situation with quick and with slow checks, and 24 rounds of reboots. `npm run sim -- --boots` runs any number. */
const bootSeeds = 36;
/** A host loses power during another's database check, during its comparison of the logs, and just before its start. */
const interruptedChecks = [60_247, 60_316, 70_045];
const minutes = 60_000;

describe('a cluster under random faults', () => {
  it(`violates no invariant in ${seeds} seeds, plus seeds with restores and configuration changes`, {
    timeout: 40 * minutes,
  }, async () => {
    const jobs = restores.flatMap((seed) => seedJobs(seed, 1, undefined, operatorSeedPrefixes.restores));
    const changed = [sleepyRestart, killedBeforeUnit, 1].flatMap((from) =>
      seedJobs(from, from === 1 ? changes : 1, undefined, operatorSeedPrefixes.changes),
    );
    const regressions = [withoutLock, ...lateReplacements].flatMap((seed) => seedJobs(seed, 1));
    await expectNoFailures([...jobs, ...changed, ...regressions, ...seedJobs(1, seeds)]);
  });
});

describe('automatic maintenance', () => {
  it('reclaims space under faults without costing quorum or data', { timeout: 40 * minutes }, async () => {
    await expectNoFailures(seedJobs(1, maintenanceSeeds, undefined, maintenanceSeedPrefix));
  });
});

describe('silent damage', () => {
  it('never makes the agents discard the last correct copy', { timeout: 40 * minutes }, async () => {
    await expectNoFailures(seedJobs(1, damageSeeds, undefined, damageSeedPrefix));
  });
});

describe('a manual --force-new-cluster', () => {
  it('never makes the agents discard the last copy of an acknowledged write', {
    timeout: 40 * minutes,
  }, async () => {
    await expectNoFailures(seedJobs(1, forcedSeeds, undefined, forcedSeedPrefix));
  });
});

describe('a majority with sound data', () => {
  it('serves soon after its boot, also with slow checks and in a round of reboots', {
    timeout: 40 * minutes,
  }, async () => {
    await expectNoFailures([
      ...seedJobs(1, bootSeeds, undefined, bootSeedPrefix),
      ...interruptedChecks.flatMap((seed) => seedJobs(seed, 1, undefined, bootSeedPrefix)),
    ]);
  });
});

describe('a slow leader', () => {
  it('hands over to a faster member, at most every ten minutes', { timeout: 40 * minutes }, async () => {
    await expectNoFailures([
      ...seedJobs(1, slownessSeeds, undefined, slownessSeedPrefix),
      ...seedJobs(rollbackWithoutReads, 1, undefined, slownessSeedPrefix),
    ]);
  });
});

describe('a cluster with a fault while one of its components is also unavailable', () => {
  it('accepts writes again and loses none, for every modelled pair of faults', {
    timeout: 40 * minutes,
  }, async () => {
    await expectNoFailures(faultPairJobs(1, 1));
  });
});

describe('scenarios', () => {
  it('have unique names', () => {
    expect(new Set(scenarios.map(({ name }) => name)).size).toBe(scenarios.length);
  });

  it(`all ${scenarios.length} reach their expected outcome, rotating through the etcd versions`, {
    timeout: 40 * minutes,
  }, async () => {
    await expectNoFailures(scenarioJobs('once'));
  });
});
