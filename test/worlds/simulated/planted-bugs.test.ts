/** Checks that the simulation detects planted bugs. Otherwise, passing seeds would prove nothing. */
import { describe, expect, it } from 'vitest';
import { plantedChangeBugs } from './change-bugs.js';
import { collectFailedJobs } from './expect-no-failures.js';
import { plantedForcedBugs } from './forced-bugs.js';
import { faultSweepJob, plantedBugJobs, seedJobs } from './jobs.js';
import { plantedMaintenanceBugs } from './maintenance-bugs.js';
import { plantedBugs, plantedScenarioBugs } from './planted-bugs.js';
import { plantedBootBugs } from './run-boots.js';
import { plantedDamageBugs } from './run-damage.js';
import {
  bootSeedPrefix,
  damageSeedPrefix,
  forcedSeedPrefix,
  maintenanceSeedPrefix,
  operatorSeedPrefixes,
  slownessSeedPrefix,
} from './run-seed.js';
import { plantedSlownessBugs } from './slowness-bugs.js';

interface Pin {
  readonly seed: number;
  /** The first breach must be one of these. */
  readonly breaks: string | readonly string[];
}

const healingPins: Readonly<Record<string, Pin>> = {
  noQuorumGuard: { seed: 19, breaks: 'I3' },
  emptyStart: { seed: 5, breaks: 'I4' },
  wipeBeforeRemove: { seed: 1, breaks: 'I5' },
  lockTrusted: { seed: 60, breaks: 'I3' },
  rolledBackStarted: { seed: 246, breaks: 'I4' },
  topologyAsInitialCluster: { seed: 58, breaks: 'I6' },
};

const changePins: Readonly<Record<string, Pin>> = {
  learnersForOldMembers: { seed: 67, breaks: ['I6', 'I13'] },
  livePlaceTaken: { seed: 7, breaks: 'I6' },
};

/** No known seed shows these bugs. */
const unpinned = ['formerPlaceForgotten'];

const groups = [
  { pins: healingPins, prefix: '', option: '' },
  { pins: changePins, prefix: operatorSeedPrefixes.changes, option: ' --changes' },
  { pins: plantedMaintenanceBugs, prefix: maintenanceSeedPrefix, option: ' --maintenance' },
  { pins: plantedSlownessBugs, prefix: slownessSeedPrefix, option: ' --slowness' },
  { pins: plantedDamageBugs, prefix: damageSeedPrefix, option: ' --damage' },
  { pins: plantedForcedBugs, prefix: forcedSeedPrefix, option: ' --forced' },
  { pins: plantedBootBugs, prefix: bootSeedPrefix, option: ' --boots' },
];

function breachOf(breaks: Pin['breaks']): RegExp {
  return new RegExp(`^(${[breaks].flat().join('|')}) at `);
}

it('every planted bug is pinned to a seed or listed as unpinned', () => {
  expect(Object.keys(healingPins)).toEqual(Object.keys(plantedBugs));
  expect([...Object.keys(changePins), ...unpinned].sort()).toEqual(Object.keys(plantedChangeBugs).sort());
});

describe('the simulation detects a deliberately injected bug', { timeout: 20 * 60_000 }, () => {
  it('with the seed that is pinned to it', async () => {
    const cases = groups.flatMap(({ pins, ...group }) =>
      Object.entries<Pin>(pins).map(([plant, pin]) => ({ ...group, ...pin, plant })),
    );
    const failed = await collectFailedJobs(
      cases.flatMap(({ seed, plant, prefix }) => seedJobs(seed, 1, plant, prefix)),
    );
    for (const { plant, seed, breaks, option } of cases) {
      const breach = failed.find(({ job }) => job.plant === plant)?.failures[0] ?? 'no breach';
      const search = `npm run sim --${option} --plant ${plant} --seeds 1000`;
      expect
        .soft(breach, `seed ${seed} no longer shows ${plant}; to find another: ${search}`)
        .toMatch(breachOf(breaks));
    }
  });

  it('in the fault scenario written to expose it', async () => {
    const failed = await collectFailedJobs(Object.keys(plantedScenarioBugs).flatMap(plantedBugJobs));
    for (const [plant, { breaks }] of Object.entries(plantedScenarioBugs)) {
      const breach = failed.find(({ job }) => job.plant === plant)?.failures[0] ?? 'no breach';
      expect.soft(breach, plant).toMatch(breachOf(breaks));
    }
  });

  it('that appears only if the agent is killed during a repair', async () => {
    const loss = { kind: 'wipe', on: 'follower', etcd: 'killed' } as const;
    const repair = { version: '3.5.30', flavour: 'process', loss } as const;
    const [found] = await collectFailedJobs([faultSweepJob({ repair, stride: 1 }, 'entryForgotten')]);
    expect(found?.failures[0]).toContain('not healed within');
    expect(found?.log).toMatch(/ inject +agent /);
  });
});
