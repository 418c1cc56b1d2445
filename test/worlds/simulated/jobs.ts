/** Builds the job lists for worker-pool.ts. */
import { scenarios } from '../../scenarios/index.js';
import { plantedScenarioBugs } from './planted-bugs.js';
import { simulatedFaultPairs } from './run-pair.js';
import type { SimulationJob } from './seed-worker.js';
import type { FaultSweep } from './step-sweeps.js';

/** One version for each distinct behavior: no learners, learners, and both health checks for member add. */
const versions = ['3.3.25', '3.4.23', '3.5.16', '3.5.30'];
const versionWithoutLearners = '3.3.25';
const managers = ['systemd', 'process'] as const;
/** One run in this many is repeated. That is enough, because a source of nondeterminism affects all runs. */
const repeatedEvery = 20;

/** `kind` is the seed prefix that selects the operator activity; see run-seed.ts. */
export function seedJobs(from: number, count: number, plant?: string, kind = ''): SimulationJob[] {
  return Array.from({ length: count }, (_, index) => ({
    kind: 'seed' as const,
    seed: `${kind}${from + index}`,
    // A planted bug only has to be detected once.
    twice: plant === undefined && (from + index) % repeatedEvery === 0,
    ...(plant === undefined ? {} : { plant }),
  }));
}

export function faultSweepJob(sweep: FaultSweep, plant?: 'entryForgotten'): SimulationJob {
  return { kind: 'sweep', sweep, twice: false, ...(plant && { plant }) };
}

/** Runs `count` seeds of each modelled pair whose name contains `pattern`. */
export function faultPairJobs(from: number, count: number, pattern = ''): SimulationJob[] {
  return simulatedFaultPairs
    .filter(({ name }) => name.includes(pattern))
    .flatMap(({ name }) => Array.from({ length: count }, (_, index) => ({ name, seed: from + index })))
    .map((job, at) => ({ kind: 'pair', ...job, twice: (at + 1) % repeatedEvery === 0 }));
}

/**
 * - `once`: every scenario, rotating through the versions.
 * - `withoutLearners`: on 3.3, the scenarios that `once` runs on another version. Restores are skipped, because they
 * behave much the same there.
 * - `all`: every scenario on every version.
 */
type Pass = 'once' | 'withoutLearners' | 'all';

/** Alternates the service managers. A third of the jobs in the `once` pass run twice. */
export function scenarioJobs(pass: Pass): SimulationJob[] {
  return scenarios.flatMap(({ name, faults, needsLearners }, at) => {
    const isRestore = faults.some(({ fault }) => fault.kind === 'restore');
    const movesNode = faults.some(({ fault }) => fault.kind === 'moveNode');
    const able = versions
      .filter((version) => !needsLearners || version !== versionWithoutLearners)
      // The coordinator refuses to change an address on this version.
      .filter((version) => !movesNode || version !== '3.5.16');
    const selected = roundRobin(able, at);
    const isIn = {
      once: (version: string) => version === selected,
      withoutLearners: (version: string) =>
        version === versionWithoutLearners && version !== selected && !isRestore,
      all: () => true,
    }[pass];
    return able.filter(isIn).map((version) => ({
      kind: 'scenario' as const,
      name,
      version,
      flavour: managers[(version === versionWithoutLearners ? at : at + 1 + Math.floor(at / 3)) % 2]!,
      seed: `${name} ${version}`,
      twice: version === selected && at % 3 === 0,
    }));
  });
}

function roundRobin(from: readonly string[], at: number): string {
  return from[at % from.length]!;
}

/** Returns the scenario that detects a planted bug, on one version. */
export function plantedBugJobs(plant: string): SimulationJob[] {
  const { scenario } = plantedScenarioBugs[plant]!;
  return scenarioJobs('all').flatMap((job) =>
    job.kind === 'scenario' && job.version === versions.at(-1) && job.name.includes(scenario)
      ? [{ ...job, plant, twice: false }]
      : [],
  );
}
