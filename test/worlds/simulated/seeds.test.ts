/**
 * Hundreds of clusters, each with the faults that its seed gives, and every scenario: no invariant of healing is ever broken. What fails
 * says how it is run again. The seeds are the same every time, so that a failure is of the change at hand; random-seeds.test.ts
 * draws new ones.
 */
import { describe, expect, it } from 'vitest';
import { scenarios } from '../../scenarios/index.js';
import { expectNone } from './expect-none.js';
import { pairJobs, scenarioJobs, seedJobs } from './jobs.js';
import { maintenanceSeed, operatedBy } from './run-seed.js';

const seeds = 300;
/** Each of them restores the whole cluster, under faults: they have shown mistakes. `npm run sim -- --restores` runs any number. */
const restores = [37, 42, 95, 141];
/** Each of so many changes a running cluster, beside repairs: `npm run sim -- --changes` runs any number. */
const changes = 60;
/** An agent sleeps between the judgement of a restart and the restart. */
const sleepyRestart = 3_335;
/** Two members are replaced without a lock, and a change of the leader comes in between. */
const withoutLock = 137_151_630;
/** `npm run sim -- --maintenance` runs any number. */
const maintenanceSeeds = 15;
const minutes = 60_000;

describe('whatever happens to a cluster', () => {
  it(`breaks no invariant: ${seeds} seeds, and some in which an operator restores or changes it`, {
    timeout: 40 * minutes,
  }, async () => {
    const jobs = restores.flatMap((seed) => seedJobs(seed, 1, undefined, operatedBy.restores));
    const changed = [sleepyRestart, 1].flatMap((from) =>
      seedJobs(from, from === 1 ? changes : 1, undefined, operatedBy.changes),
    );
    await expectNone([...jobs, ...changed, ...seedJobs(withoutLock, 1), ...seedJobs(1, seeds)]);
  });
});

describe('automatic maintenance', () => {
  it('reclaims space under faults without costing quorum or data', { timeout: 40 * minutes }, async () => {
    await expectNone(seedJobs(1, maintenanceSeeds, undefined, maintenanceSeed));
  });
});

describe('a condition and a missing part at once', () => {
  it('writes return during every modelled pair of faults, and none is lost', {
    timeout: 40 * minutes,
  }, async () => {
    await expectNone(pairJobs(1, 1));
  });
});

describe('scenarios', () => {
  it('have names of their own', () => {
    expect(new Set(scenarios.map(({ name }) => name)).size).toBe(scenarios.length);
  });

  it(`all ${scenarios.length} end as they must, versions of etcd in turn`, {
    timeout: 40 * minutes,
  }, async () => {
    await expectNone(scenarioJobs('once'));
  });
});
