/** Checks that the simulation detects planted bugs. Otherwise, passing seeds would prove nothing. */
import { describe, expect, it } from 'vitest';
import { changePlants } from './change-plants.js';
import { failuresOf } from './expect-none.js';
import { scenarioPlantJobs, seedJobs } from './jobs.js';
import { maintenancePlants } from './maintenance-plants.js';
import { plants, scenarioPlants } from './plants.js';
import { maintenanceSeed, operatedBy, slownessSeed } from './run-seed.js';
import { slownessPlants } from './slowness-plants.js';

const minutes = 60_000;
/** A planted bug must be detected within this many seeds. */
const plantedSeedsMax = 500;
/**
 * Start seeds for bugs that are rarely triggered. Each is just before the first seed known to detect the bug, which
 * saves the earlier runs.
 */
const plantedFrom: Readonly<Record<string, number>> = {
  lockTrusted: 60,
  rolledBackStarted: 240,
  topologyAsInitialCluster: 55,
};

describe('the simulation detects a deliberately injected bug', () => {
  it.each([...Object.keys(plants), ...Object.keys(changePlants)])(
    '%s',
    { timeout: 20 * minutes },
    async (plant) => {
      const kind = plant in changePlants ? operatedBy.changes : '';
      const { failed } = await failuresOf(seedJobs(plantedFrom[plant] ?? 1, plantedSeedsMax, plant, kind), 1);
      expect(failed[0]?.failures[0], `no seed of ${plantedSeedsMax} failed`).toMatch(/^I\d+ at /);
    },
  );

  it('in each safety check of automatic maintenance', { timeout: 20 * minutes }, async () => {
    const entries = Object.entries(maintenancePlants);
    const jobs = entries.flatMap(([plant, { from }]) => seedJobs(from, 1, plant, maintenanceSeed));
    const { failed } = await failuresOf(jobs, jobs.length);
    for (const [plant, { from, breaks }] of entries) {
      // A change to the rules can shift the timing of a seed, in which case a later seed shows the bug.
      const found =
        failed.find(({ job }) => job.plant === plant) ??
        (await failuresOf(seedJobs(from + 1, plantedSeedsMax, plant, maintenanceSeed), 1)).failed[0];
      expect(found?.failures[0], plant).toMatch(new RegExp(`^(${breaks.join('|')}) at `));
    }
  });

  it('in the rule that moves leadership away from a slow leader', { timeout: 20 * minutes }, async () => {
    const entries = Object.entries(slownessPlants);
    const jobs = entries.flatMap(([plant, { seed }]) => seedJobs(seed, 1, plant, slownessSeed));
    const { failed } = await failuresOf(jobs, jobs.length);
    for (const [plant, { breaks }] of entries)
      expect(failed.find(({ job }) => job.plant === plant)?.failures[0], plant).toMatch(`${breaks} at `);
  });

  it(`${Object.keys(scenarioPlants).join(', ')}: each in the fault scenario written to expose it`, {
    timeout: 20 * minutes,
  }, async () => {
    const jobs = Object.keys(scenarioPlants).flatMap(scenarioPlantJobs);
    const { failed } = await failuresOf(jobs, jobs.length);
    // Compared as text, so that an unexpected failure is readable.
    const found = failed.map(({ job, failures }) => `${job.plant}: ${failures[0]}`);
    const wanted = Object.entries(scenarioPlants).map(
      ([plant, { breaks }]) => `${plant}: (${[breaks].flat().join('|')}) at `,
    );
    expect(found.sort()).toEqual(wanted.sort().map((text) => expect.stringMatching(`^${text}`)));
  });
});
