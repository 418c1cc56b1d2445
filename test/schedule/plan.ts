/** Divides the jobs into shards, and decides which job starts next. */
import { labSlots } from '../hosts/lab/paths.js';
import {
  extendedTag,
  gateSeconds,
  gateSuites,
  type JobProject,
  jobSeconds,
  suiteSeconds,
  type TestSuite,
  vitestProjectOf,
} from '../jobs.js';
import { testRotationCount } from '../support/rotation.js';

/** The GitHub workflow runs the shards in parallel. */
export const shards = 8;

/** Beyond the minimum, a job starts only while CPU time is idle: an overloaded machine causes timeouts. */
export const jobConcurrency = { min: 3, typical: 3.4, max: 6 } as const;
const idleCoresMin = 0.3;

export interface TestJob {
  /** A test file's path, or the name of a suite. */
  readonly id: string;
  readonly project: JobProject | TestSuite;
  readonly seconds: number;
  /** The job omits the tests that have this Vitest tag. */
  readonly excludedTag?: string;
}

/** Longest first. The gate's jobs follow the others, which are more likely to fail, and the timed jobs come last. */
export const allJobs: readonly TestJob[] = [
  ...Object.entries(suiteSeconds).map(([id, seconds]) => ({ id, project: id as TestSuite, seconds })),
  ...Object.entries(jobSeconds).map(([id, seconds]) => ({ id, project: vitestProjectOf(id), seconds })),
].sort(
  (a, b) =>
    Number(isTimed(a)) - Number(isTimed(b)) ||
    Number(isInGate(a)) - Number(isInGate(b)) ||
    b.seconds - a.seconds,
);

/** Longest first. */
export const gateJobs: readonly TestJob[] = allJobs
  .filter(isInGate)
  .map((job) => ({ ...job, seconds: gateSeconds[job.id] ?? job.seconds, excludedTag: extendedTag }))
  .sort((a, b) => b.seconds - a.seconds);

export function isInGate({ id }: TestJob): boolean {
  return gateSuites.includes(id) || id in gateSeconds;
}

export function isSuite({ id, project }: TestJob): boolean {
  return id === project;
}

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

/** Returns the first waiting job that can start now. A timed job runs alone. */
export function nextJob(
  waiting: readonly TestJob[],
  running: readonly TestJob[],
  idleCores: number,
): TestJob | undefined {
  const limit = idleCores >= idleCoresMin ? jobConcurrency.max : jobConcurrency.min;
  if (running.length >= limit || running.some(isTimed)) return undefined;
  const hasLabSlot = running.filter(isHostJob).length < labSlots.length;
  const job = waiting.find((each) => hasLabSlot || !isHostJob(each));
  return job !== undefined && isTimed(job) && running.length > 0 ? undefined : job;
}

function isTimed({ project }: TestJob): boolean {
  return project === 'timed';
}

export function isHostJob({ project }: TestJob): boolean {
  return project === 'hosts';
}
