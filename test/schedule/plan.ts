/** Divides the jobs into shards, and decides which job starts next. */
import { labSlots } from '../hosts/lab/paths.js';
import { jobSeconds, type VitestProject, vitestProjectOf } from '../jobs.js';
import { testRotationCount } from '../support/rotation.js';
import { readClaims } from './claims.js';

/** The GitHub workflow runs the shards in parallel. */
export const shards = 8;

/** Beyond the minimum, a job starts only while CPU time is idle: an overloaded machine causes timeouts. */
export const jobConcurrency = { min: 3, typical: 3.4, max: 6 } as const;
const idleCoresMin = 0.3;

/** The margin for a job that takes longer than its listed duration. */
const durationMargin = 1.3;

export interface TestJob {
  readonly file: string;
  readonly project: VitestProject;
  readonly seconds: number;
  /** Proves a claim that every CI run must check. */
  readonly isRequired: boolean;
}

const requiredFiles = new Set(readClaims().flatMap(({ isRequired, file }) => (isRequired ? [file] : [])));

/** Longest first, with the timed jobs at the end. */
export const allJobs: readonly TestJob[] = Object.entries(jobSeconds)
  .map(([file, seconds]) => ({
    file,
    project: vitestProjectOf(file),
    seconds,
    isRequired: requiredFiles.has(file),
  }))
  .sort((a, b) => Number(isTimed(a)) - Number(isTimed(b)) || b.seconds - a.seconds);

/**
 * Gives each job to the shard with the least work so far. Host jobs are distributed first, because fewer of them can
 * run at once.
 * @param shard from 1
 */
export function jobsOfShard(shard: number): readonly TestJob[] {
  const totals = Array.from({ length: shards }, () => 0);
  const assigned = new Set<TestJob>();
  const hostsFirst = allJobs.toSorted(
    (a, b) => Number(isHostJob(b)) - Number(isHostJob(a)) || b.seconds - a.seconds,
  );
  for (const job of hostsFirst) {
    const index = totals.indexOf(Math.min(...totals));
    totals[index]! += job.seconds;
    if (index === shard - 1) assigned.add(job);
  }
  return allJobs.filter((job) => assigned.has(job));
}

/** @param commit a hexadecimal hash */
export function selectionOfCommit(commit: string): { shard: number; rotation: number } {
  const number = Number.parseInt(commit.slice(0, 8), 16);
  return { shard: (number % shards) + 1, rotation: Math.floor(number / shards) % testRotationCount };
}

/** Puts the required jobs first. Each rotation starts the others at a different job, because a time limit cuts off the end. */
export function sortRequiredJobsFirst(jobs: readonly TestJob[], rotation: number): readonly TestJob[] {
  const others = jobs.filter(({ isRequired }) => !isRequired);
  const offset = Math.floor((others.length * rotation) / testRotationCount);
  return [
    ...jobs.filter(({ isRequired }) => isRequired),
    ...others.slice(offset),
    ...others.slice(0, offset),
  ];
}

export interface SchedulerCapacity {
  readonly idleCores: number;
  /** Infinity without a time limit. */
  readonly secondsLeft: number;
  /** The measured duration of the finished jobs, divided by their listed duration. */
  readonly slowdown: number;
}

/** Returns the first waiting job that can start now. A timed job runs alone. The time limit never excludes a required job. */
export function nextJob(
  waiting: readonly TestJob[],
  running: readonly TestJob[],
  { idleCores, secondsLeft, slowdown }: SchedulerCapacity,
): TestJob | undefined {
  const limit = idleCores >= idleCoresMin ? jobConcurrency.max : jobConcurrency.min;
  if (running.length >= limit || running.some(isTimed)) return undefined;
  const hasLabSlot = running.filter(isHostJob).length < labSlots.length;
  const job = waiting
    .filter(({ isRequired, seconds }) => isRequired || seconds * slowdown * durationMargin <= secondsLeft)
    .find((each) => hasLabSlot || !isHostJob(each));
  return job !== undefined && isTimed(job) && running.length > 0 ? undefined : job;
}

function isTimed({ project }: TestJob): boolean {
  return project === 'timed';
}

export function isHostJob({ project }: TestJob): boolean {
  return project === 'hosts';
}
