/** The options of `npm run sim` that select a kind of seed. A seed's name starts with the prefix of its kind. */
import {
  bootSeedPrefix,
  damageSeedPrefix,
  forcedSeedPrefix,
  maintenanceSeedPrefix,
  operatorSeedPrefixes,
  slownessSeedPrefix,
} from './run-seed.js';

export const seedPrefixes: Readonly<Record<string, string>> = {
  ...operatorSeedPrefixes,
  maintenance: maintenanceSeedPrefix,
  slowness: slownessSeedPrefix,
  damage: damageSeedPrefix,
  forced: forcedSeedPrefix,
  boots: bootSeedPrefix,
};

/** Returns undefined for a seed that needs no option. */
export function optionOfSeed(seed: string): string | undefined {
  return Object.entries(seedPrefixes).find(([, prefix]) => seed.startsWith(prefix))?.[0];
}
