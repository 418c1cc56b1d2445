/** The parts of the test schedule that scripts/test-all.mjs uses. */
import { execFileSync } from 'node:child_process';
import { root } from '../support/programs.js';
import type { Options } from './options.js';
import { allJobs, type Job, jobsAtOnce, jobsOfShard, shards } from './plan.js';

export { parseOptions } from './options.js';
export { runJobs } from './queue.js';
export { installTools } from './tools.js';

/** Like Vitest, treats an argument as a filter that selects the files whose paths contain it. */
export function selectJobs({ shard, vitestArgs }: Options): readonly Job[] {
  if (shard !== undefined) return jobsOfShard(shard);
  if (vitestArgs.length === 0) return allJobs;
  return allJobs.filter(({ file }) => vitestArgs.some((arg) => file.includes(arg.replace(/^\.\//, ''))));
}

export function describeRun({ shard, rotation }: Options, jobs: readonly Job[]): string {
  const minutes = Math.round(jobs.reduce((sum, { seconds }) => sum + seconds, 0) / jobsAtOnce / 60);
  const scope = shard === undefined ? 'All shards' : `Shard ${shard} of ${shards}`;
  const options = `${shard === undefined ? '' : `--shard ${shard} `}--rotation ${rotation}`;
  return [
    `${scope}, rotation ${rotation}: ${jobs.length} jobs, about ${minutes} minutes on two cores after the setup.`,
    `To repeat this run: npm run test:all -- ${options}`,
    'Each job writes its log to .cache/vitest.',
  ].join('\n');
}

export function printJobs(only: number | undefined): void {
  console.log('SHARD  SECONDS  FILE');
  for (let shard = only ?? 1; shard <= (only ?? shards); shard += 1)
    for (const { file, seconds } of jobsOfShard(shard))
      console.log(`${String(shard).padEnd(5)}  ${String(seconds).padStart(7)}  ${file}`);
}

/** Outside a Git checkout, selects the first shard and rotation. */
export function readCommit(): string {
  try {
    return execFileSync('git', ['rev-parse', 'HEAD'], { cwd: root, encoding: 'utf8', stdio: 'pipe' });
  } catch {
    return '0';
  }
}
