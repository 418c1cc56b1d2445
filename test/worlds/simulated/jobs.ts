/** What there is to run, as jobs for run-many.ts. */
import { scenarios } from '../../scenarios/index.js';
import { scenarioPlants } from './plants.js';
import { simulatedPairs } from './run-pair.js';
import type { Job } from './seed-worker.js';

/** One version of each rule that differs: voters only, learners, and both ways of judging an add. */
const versions = ['3.3.25', '3.4.23', '3.5.16', '3.5.30'];
const versionWithoutLearners = '3.3.25';
const managers = ['systemd', 'process'] as const;
/** One run of so many is repeated: what makes runs differ is in all of them. */
const repeatedEvery = 20;

/** `kind`: of what is done to the cluster, see run-seed.ts. */
export function seedJobs(from: number, count: number, plant?: string, kind = ''): Job[] {
  return Array.from({ length: count }, (_, index) => ({
    kind: 'seed' as const,
    seed: `${kind}${from + index}`,
    // A planted bug is only to be found once.
    twice: plant === undefined && (from + index) % repeatedEvery === 0,
    ...(plant === undefined ? {} : { plant }),
  }));
}

/** Runs `count` seeds of each modelled pair whose name contains `pattern`. */
export function pairJobs(from: number, count: number, pattern = ''): Job[] {
  return simulatedPairs
    .filter(({ name }) => name.includes(pattern))
    .flatMap(({ name }) => Array.from({ length: count }, (_, index) => ({ name, seed: from + index })))
    .map((job, at) => ({ kind: 'pair', ...job, twice: (at + 1) % repeatedEvery === 0 }));
}

/**
 * `once`: every scenario, versions in turn. `withoutLearners`: on a version that has none, those that had another one in turn; a restore
 * is much the same there. `all`: every scenario with every version.
 */
type Pass = 'once' | 'withoutLearners' | 'all';

/** Service managers in turn. Of those that have their turn, a third is repeated. */
export function scenarioJobs(pass: Pass): Job[] {
  return scenarios.flatMap(({ name, faults, needsLearners }, at) => {
    const isRestore = faults.some(({ fault }) => fault.kind === 'restore');
    const able = versions.filter((version) => !needsLearners || version !== versionWithoutLearners);
    const turn = inTurn(able, at);
    const isIn = {
      once: (version: string) => version === turn,
      withoutLearners: (version: string) =>
        version === versionWithoutLearners && version !== turn && !isRestore,
      all: () => true,
    }[pass];
    return able.filter(isIn).map((version) => ({
      kind: 'scenario' as const,
      name,
      version,
      flavour: managers[(version === versionWithoutLearners ? at : at + 1 + Math.floor(at / 3)) % 2]!,
      seed: `${name} ${version}`,
      twice: version === turn && at % 3 === 0,
    }));
  });
}

function inTurn(from: readonly string[], at: number): string {
  return from[at % from.length]!;
}

/** The scenario that shows a planted bug, with one version. */
export function scenarioPlantJobs(plant: string): Job[] {
  const { scenario } = scenarioPlants[plant]!;
  return scenarioJobs('all').flatMap((job) =>
    job.kind === 'scenario' && job.version === versions.at(-1) && job.name.includes(scenario)
      ? [{ ...job, plant, twice: false }]
      : [],
  );
}
