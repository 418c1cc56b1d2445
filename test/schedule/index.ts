/** The parts of the test schedule that scripts/test-all.mjs uses. */
import { relative } from 'node:path';
import { repoRoot } from '../support/programs.js';
import { commandOf, type SchedulerOptions } from './options.js';
import { allJobs, gateJobs, isInGate, jobConcurrency, jobsOfShard, shards, type TestJob } from './plan.js';
import type { ResultStore } from './result-store.js';

export { checkCommandCoverage } from './commands.js';
export { commandOf, parseOptions } from './options.js';
export { runJobs } from './queue.js';
export { describeReusedResults, ResultStore, readPreviousRotation } from './result-store.js';
export { readSource } from './source.js';
export { installTools } from './tools.js';

/** Like Vitest, treats an argument as a filter that selects the files whose paths contain it. */
export function selectJobs({ shard, gate, vitestArgs }: SchedulerOptions): readonly TestJob[] {
  if (gate) return gateJobs;
  if (shard !== undefined) return jobsOfShard(shard);
  if (vitestArgs.length === 0) return allJobs;
  return allJobs.filter(({ id }) => vitestArgs.some((arg) => id.includes(arg.replace(/^\.\//, ''))));
}

export function describeRun(
  options: SchedulerOptions,
  selected: readonly TestJob[],
  pending: readonly TestJob[],
  store: ResultStore,
): string {
  const passed = `${selected.length - pending.length} of ${selected.length} jobs have already passed in rotation ${options.rotation}.`;
  if (pending.length === 0) return passed;
  const durations = pending.map(({ seconds }) => seconds);
  const seconds = Math.max(
    ...durations,
    durations.reduce((sum, each) => sum + each) / jobConcurrency.typical,
  );
  return [
    ...(options.continues ? [passed] : []),
    `Running ${pending.length} of ${selected.length} jobs: about ${Math.ceil(seconds / 60)} min on two cores after the setup.`,
    `To repeat this run: ${commandOf(options)}`,
    `Each job writes its log to ${relative(repoRoot, store.directory)}.`,
  ].join('\n');
}

export function printJobs(jobs: readonly TestJob[], rotation: number): void {
  console.log('SHARD  SECONDS  GATE  JOB');
  for (let shard = 1; shard <= shards; shard += 1)
    for (const job of jobsOfShard(shard).flatMap(({ id }) => jobs.filter((each) => each.id === id)))
      console.log(
        `${String(shard).padEnd(5)}  ${String(job.seconds).padStart(7)}  ${isInGate(job) ? 'yes ' : 'no  '}  ${job.id}`,
      );
  console.log(`jobs to run in rotation ${rotation}: ${jobs.length}`);
}
