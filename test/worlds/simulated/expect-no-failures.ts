/** Runs jobs and reports failures as readable text, because a diff of long logs is unreadable. */
import { availableParallelism } from 'node:os';
import { expect } from 'vitest';
import { describeFailure } from './describe-failure.js';
import type { SimulationJob, SimulationJobResult } from './seed-worker.js';
import { runJobsInWorkers } from './worker-pool.js';

const workers = Math.max(2, Math.min(availableParallelism(), 8));
/** Enough failures to compare them. */
const failuresMax = 3;
/** The number of log lines printed for a failure. */
const logLinesMax = 80;

/** Returns the failed jobs. Starts no new job after `atMost` failures. */
export async function collectFailedJobs(
  jobs: readonly SimulationJob[],
  atMost = jobs.length,
): Promise<SimulationJobResult[]> {
  const failed: SimulationJobResult[] = [];
  await runJobsInWorkers(jobs, {
    // Sweeps run alongside other test files, and every additional process must compile the product again.
    workers: jobs[0]?.kind === 'sweep' ? 1 : workers,
    onResult: (result) => {
      if (result.failures.length > 0) failed.push(result);
    },
    enough: () => failed.length >= atMost,
  });
  return failed;
}

export async function expectNoFailures(jobs: readonly SimulationJob[]): Promise<void> {
  const failed = await collectFailedJobs(jobs, failuresMax);
  if (failed.length > 0) expect.fail(formatFailures(failed));
}

function formatFailures(failed: readonly SimulationJobResult[]): string {
  return `\n${failed.map((result) => describeFailure(result, logLinesMax)).join('\n\n')}`;
}
