/** The parts of the test schedule that scripts/test-all.mjs uses. */
import { execFileSync } from 'node:child_process';
import { root } from '../support/programs.js';
import type { Options } from './options.js';
import { allJobs, type Job, jobsAtOnce, jobsOfShard, requiredFirst, shards } from './plan.js';

export { checkCoverage } from './coverage.js';
export { parseOptions } from './options.js';
export { runJobs } from './queue.js';
export { installTools } from './tools.js';

/** Like Vitest, treats an argument as a filter that selects the files whose paths contain it. */
export function selectJobs({ shard, rotation, minutes, vitestArgs }: Options): readonly Job[] {
  if (minutes !== undefined) return requiredFirst(allJobs, rotation);
  if (shard !== undefined) return jobsOfShard(shard);
  if (vitestArgs.length === 0) return allJobs;
  return allJobs.filter(({ file }) => vitestArgs.some((arg) => file.includes(arg.replace(/^\.\//, ''))));
}

export function describeRun({ shard, rotation, minutes }: Options, jobs: readonly Job[]): string {
  const certain = jobs.filter(({ isRequired }) => isRequired || minutes === undefined);
  const estimate = Math.round(
    certain.reduce((sum, { seconds }) => sum + seconds, 0) / jobsAtOnce.typical / 60,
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
    return execFileSync('git', ['rev-parse', 'HEAD'], { cwd: root, encoding: 'utf8', stdio: 'pipe' });
  } catch {
    return '0';
  }
}
