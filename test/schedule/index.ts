/** The parts of the test schedule that scripts/test-all.mjs uses. */
import { execFileSync } from 'node:child_process';
import { repoRoot } from '../support/programs.js';
import type { SchedulerOptions } from './options.js';
import { allJobs, jobConcurrency, jobsOfShard, shards, sortRequiredJobsFirst, type TestJob } from './plan.js';

export { checkClaimCoverage } from './coverage.js';
export { parseOptions } from './options.js';
export { runJobs } from './queue.js';
export { installTools } from './tools.js';

/** Like Vitest, treats an argument as a filter that selects the files whose paths contain it. */
export function selectJobs({ shard, rotation, minutes, vitestArgs }: SchedulerOptions): readonly TestJob[] {
  if (minutes !== undefined) return sortRequiredJobsFirst(allJobs, rotation);
  if (shard !== undefined) return jobsOfShard(shard);
  if (vitestArgs.length === 0) return allJobs;
  return allJobs.filter(({ file }) => vitestArgs.some((arg) => file.includes(arg.replace(/^\.\//, ''))));
}

export function describeRun(
  { shard, rotation, minutes }: SchedulerOptions,
  jobs: readonly TestJob[],
): string {
  const certain = jobs.filter(({ isRequired }) => isRequired || minutes === undefined);
  const estimate = Math.round(
    certain.reduce((sum, { seconds }) => sum + seconds, 0) / jobConcurrency.typical / 60,
  );
  const options = [
    ...(shard === undefined ? [] : [`--shard ${shard}`]),
    `--rotation ${rotation}`,
    ...(minutes === undefined ? [] : [`--within ${minutes}`]),
  ];
  return [
    `Running ${certain.length} of ${allJobs.length} jobs: about ${estimate} minutes on two cores after the setup.`,
    ...(minutes ? [`Other jobs then start while they fit within ${minutes} minutes.`] : []),
    `To repeat this run: npm run test:all -- ${options.join(' ')}`,
    'Each job writes its log to .cache/vitest.',
  ].join('\n');
}

export function printJobs(only: number | undefined): void {
  console.log('SHARD  SECONDS  REQUIRED  FILE');
  for (let shard = only ?? 1; shard <= (only ?? shards); shard += 1)
    for (const { file, seconds, isRequired } of jobsOfShard(shard))
      console.log(
        `${String(shard).padEnd(5)}  ${String(seconds).padStart(7)}  ${(isRequired ? 'yes' : 'no').padEnd(8)}  ${file}`,
      );
}

/** Outside a Git checkout, selects the first shard and rotation. */
export function readCommit(): string {
  try {
    return execFileSync('git', ['rev-parse', 'HEAD'], { cwd: repoRoot, encoding: 'utf8', stdio: 'pipe' });
  } catch {
    return '0';
  }
}
