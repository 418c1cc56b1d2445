/** Runs jobs and reports failures as readable text, because a diff of long logs is unreadable. */
import { availableParallelism } from 'node:os';
import { expect } from 'vitest';
import { describeFailure } from './describe-failure.js';
import { runMany } from './run-many.js';
import type { Job, JobResult } from './seed-worker.js';

const workers = Math.max(2, Math.min(availableParallelism(), 8));
/** Enough failures to compare them. */
const failuresMax = 3;
/** The number of log lines printed for a failure. */
const logLinesMax = 80;

/** Returns the failed jobs. Starts no new job after `atMost` failures. */
export async function failuresOf(jobs: readonly Job[], atMost = jobs.length): Promise<JobResult[]> {
  const failed: JobResult[] = [];
  await runMany(jobs, {
    // Sweeps run alongside other test files, and every additional process must compile the product again.
    workers: jobs[0]?.kind === 'sweep' ? 1 : workers,
    onResult: (result) => {
      if (result.failures.length > 0) failed.push(result);
    },
    enough: () => failed.length >= atMost,
  });
  return failed;
}

export async function expectNoFailures(jobs: readonly Job[]): Promise<void> {
  const failed = await failuresOf(jobs, failuresMax);
  if (failed.length > 0) expect.fail(formatFailures(failed));
}

function formatFailures(failed: readonly JobResult[]): string {
  return `\n${failed.map((result) => describeFailure(result, logLinesMax)).join('\n\n')}`;
}
