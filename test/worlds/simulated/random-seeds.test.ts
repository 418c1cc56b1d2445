/** Runs different seeds in each rotation. A failure prints the command that reproduces it exactly. */
import { it } from 'vitest';
import { testRotation } from '../../support/rotation.js';
import { expectNoFailures } from './expect-no-failures.js';
import { seedJobs } from './jobs.js';
import { bootSeedPrefix, forcedSeedPrefix, operatorSeedPrefixes } from './run-seed.js';

/** Above the seeds of seeds.test.ts and of a default `npm run sim`. */
const firstSeed = 10_001;

function rotatingSeeds(count: number, prefix = '') {
  return seedJobs(firstSeed + testRotation * count, count, undefined, prefix);
}

it('the seeds of this rotation violate no invariant', { timeout: 20 * 60_000 }, async () => {
  await expectNoFailures([
    ...rotatingSeeds(1, operatorSeedPrefixes.restores),
    ...rotatingSeeds(1, operatorSeedPrefixes.changes),
    ...rotatingSeeds(1, forcedSeedPrefix),
    ...rotatingSeeds(6, bootSeedPrefix),
    ...rotatingSeeds(5),
  ]);
});
