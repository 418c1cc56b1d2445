/** Runs jobs and reports failures as readable text, because a diff of long logs is unreadable. */
import { availableParallelism } from 'node:os';
import { expect } from 'vitest';
import { describeFailure } from './describe-failure.js';
import { runMany } from './run-many.js';
import type { Job, JobResult } from './seed-worker.js';

const workers = Math.max(2, Math.min(availableParallelism(), 8));
/** Enough failures to compare them. */
export const failuresMax = 3;
/** The number of log lines printed for a failure. */
const logLinesMax = 80;

/** Returns the failed jobs. Starts no new job after `atMost` failures, or once `performance.now()` passes `untilMs`. */
export async function failuresOf(
  jobs: readonly Job[],
  atMost: number,
  untilMs = Number.POSITIVE_INFINITY,
): Promise<{ readonly failed: readonly JobResult[]; readonly done: number }> {
  const failed: JobResult[] = [];
  let done = 0;
  await runMany(jobs, {
    workers,
    onResult: (result) => {
      done += 1;
      if (result.failures.length > 0) failed.push(result);
    },
    enough: () => failed.length >= atMost || performance.now() > untilMs,
  });
  return { failed, done };
}

export async function expectNoFailures(jobs: readonly Job[]): Promise<void> {
  const { failed } = await failuresOf(jobs, failuresMax);
  if (failed.length > 0) expect.fail(formatFailures(failed));
}

export function formatFailures(failed: readonly JobResult[]): string {
  return `\n${failed.map((result) => describeFailure(result, logLinesMax)).join('\n\n')}`;
}
