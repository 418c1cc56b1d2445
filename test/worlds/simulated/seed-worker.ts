/**
 * A child process that runs seeds and scenarios for worker-pool.ts. Jobs can request a second run to check determinism,
 * because a run that cannot be reproduced proves nothing and cannot be debugged.
 */
import { scenarios } from '../../scenarios/index.js';
import { type PlantedBugOptions, plantedChangeBugs } from './change-bugs.js';
import { plantedForcedBugs } from './forced-bugs.js';
import { plantedMaintenanceBugs } from './maintenance-bugs.js';
import { forgottenMemberEntryBug, plantedBugs, plantedScenarioBugs } from './planted-bugs.js';
import { plantedBootBugs, runBootSeed } from './run-boots.js';
import { plantedDamageBugs, runDamageSeed } from './run-damage.js';
import { runForcedSeed } from './run-forced.js';
import { runMaintenance } from './run-maintenance.js';
import { runFaultPair } from './run-pair.js';
import { runScenario } from './run-scenario.js';
import {
  bootSeedPrefix,
  damageSeedPrefix,
  forcedSeedPrefix,
  maintenanceSeedPrefix,
  runSeed,
  type SimulationResult,
  slownessSeedPrefix,
} from './run-seed.js';
import { runSlownessSeed } from './run-slowness.js';
import type { ServiceManagerKind } from './sim-services.js';
import { plantedSlownessBugs } from './slowness-bugs.js';
import { type FaultSweep, runFaultSweep } from './step-sweeps.js';

/** If `twice` is set, a second run must produce the same log. */
export type SimulationJob =
  | {
      readonly kind: 'sweep';
      readonly sweep: FaultSweep;
      readonly plant?: 'entryForgotten';
      readonly twice: false;
    }
  | { readonly kind: 'seed'; readonly seed: string; readonly plant?: string; readonly twice: boolean }
  | {
      readonly kind: 'pair';
      readonly name: string;
      readonly seed: number;
      readonly plant?: never;
      readonly twice: boolean;
    }
  | {
      readonly kind: 'scenario';
      readonly name: string;
      readonly plant?: string;
      readonly version: string;
      readonly flavour: ServiceManagerKind;
      readonly seed: string;
      readonly twice: boolean;
    };

export interface SimulationJobResult {
  readonly job: SimulationJob;
  /** Empty if the job passed. */
  readonly failures: readonly string[];
  /** The log up to the first failure. Empty if the job passed. */
  readonly log: string;
  readonly wallMs: number;
  readonly simulatedMs: number;
  readonly acts: number;
}

// The code under test creates and discards thousands of errors, and their stack traces would take a quarter of the run
// time. A job that fails with an exception is rerun with stack traces.
const stackLinesOfFailures = 10;
const exceptionFailure = /^(the run threw|unhandled rejection):/;
Error.stackTraceLimit = 0;

let escaped: unknown;
process.on('unhandledRejection', (error) => {
  escaped = error;
});

// The parent process has exited.
process.on('disconnect', () => process.exit());

process.on('message', (job: SimulationJob) => {
  void run(job).then((result) => process.send!(result));
});

async function run(job: SimulationJob): Promise<SimulationJobResult> {
  const result = await runOnce(job);
  // A planted bug only has to be detected, not debugged.
  if (!result.failures.some((failure) => exceptionFailure.test(failure)) || job.plant !== undefined)
    return result;
  Error.stackTraceLimit = stackLinesOfFailures;
  const rerun = await runOnce(job);
  Error.stackTraceLimit = 0;
  // A failure that does not reproduce still counts.
  return rerun.failures.length > 0 ? rerun : result;
}

async function runOnce(job: SimulationJob): Promise<SimulationJobResult> {
  const startedMs = performance.now();
  escaped = undefined;
  const failures: string[] = [];
  let first: SimulationResult | undefined;
  let second: SimulationResult | undefined;
  try {
    first = await once(job);
    failures.push(
      ...first.breaches.map(
        ({ invariant, atMs, what }) => `${invariant} at ${(atMs / 1000).toFixed(1)} s: ${what}`,
      ),
    );
    if (failures.length === 0 && job.twice) {
      second = await once(job);
      if (second.log !== first.log)
        failures.push(`two runs differ: ${firstDifference(first.log, second.log)}`);
    }
  } catch (error) {
    failures.push(`the run threw: ${(error as Error).stack}`);
  }
  if (escaped !== undefined) failures.push(`unhandled rejection: ${(escaped as Error).stack}`);
  return {
    job,
    failures,
    log: failures.length === 0 ? '' : (first?.log ?? ''),
    wallMs: performance.now() - startedMs,
    simulatedMs: (first?.simulatedMs ?? 0) + (second?.simulatedMs ?? 0),
    acts: first?.acts ?? 0,
  };
}

function once(job: SimulationJob): Promise<SimulationResult> {
  if (job.kind === 'sweep') return runFaultSweep(job.sweep, job.plant && forgottenMemberEntryBug);
  if (job.kind === 'pair') return runFaultPair(job.name, job.seed);
  if (job.kind === 'seed' && job.seed.startsWith(slownessSeedPrefix))
    return runSlownessSeed(job.seed, plantedIn(job.plant ?? ''));
  if (job.kind === 'seed' && job.seed.startsWith(damageSeedPrefix))
    return runDamageSeed(job.seed, plantedIn(job.plant ?? ''));
  if (job.kind === 'seed' && job.seed.startsWith(forcedSeedPrefix))
    return runForcedSeed(job.seed, plantedIn(job.plant ?? ''));
  if (job.kind === 'seed' && job.seed.startsWith(bootSeedPrefix))
    return runBootSeed(job.seed, plantedIn(job.plant ?? ''));
  if (job.kind === 'seed')
    return (job.seed.startsWith(maintenanceSeedPrefix) ? runMaintenance : runSeed)(
      job.seed,
      plantedIn(job.plant ?? ''),
    );
  const scenario = scenarios.find(({ name }) => name === job.name);
  if (scenario === undefined) throw new Error(`no scenario ${job.name}`);
  return runScenario(scenario, job, plantedScenarioBugs[job.plant ?? '']?.plant);
}

function plantedIn(name: string): PlantedBugOptions {
  const parts =
    plantedBugs[name] ??
    plantedMaintenanceBugs[name]?.plant ??
    plantedSlownessBugs[name]?.plant ??
    plantedForcedBugs[name]?.plant ??
    plantedBootBugs[name]?.plant ??
    plantedDamageBugs[name]?.plant;
  return parts === undefined ? (plantedChangeBugs[name] ?? {}) : { parts };
}

function firstDifference(one: string, other: string): string {
  const left = one.split('\n');
  const right = other.split('\n');
  const at = left.findIndex((line, index) => line !== right[index]);
  return `line ${at + 1}: ${left[at]} / ${right[at]}`;
}
