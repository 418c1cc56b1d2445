/** Divides the jobs into shards, and decides which job starts next. */
import { jobSeconds, type Project, projectOf } from '../jobs.js';
import { rotations } from '../support/rotation.js';

/** A shard must also fit into a CI run on a machine that takes twice the listed durations. */
export const shards = 8;

/** More clusters than this on two cores cause timeouts in each other. */
export const jobsAtOnce = 4;

/** The number of lab slots of a checkout. */
const hostJobsAtOnce = 2;

export interface Job {
  readonly file: string;
  readonly project: Project;
  readonly seconds: number;
}

/** Longest first. */
export const allJobs: readonly Job[] = Object.entries(jobSeconds)
  .map(([file, seconds]) => ({ file, project: projectOf(file), seconds }))
  .sort((a, b) => b.seconds - a.seconds);

/**
 * Gives each job to the shard with the least work so far. Host jobs are distributed first, because fewer of them can
 * run at once.
 * @param shard from 1
 * @returns its jobs, longest first
 */
export function jobsOfShard(shard: number): readonly Job[] {
  const totals = Array.from({ length: shards }, () => 0);
  const assigned = new Set<Job>();
  const hostsFirst = allJobs.toSorted((a, b) => Number(isHostJob(b)) - Number(isHostJob(a)));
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
  return { shard: (number % shards) + 1, rotation: Math.floor(number / shards) % rotations };
}

/** Returns the first waiting job that can run alongside the running ones. A timed job runs alone, at the end. */
export function nextJob(waiting: readonly Job[], running: readonly Job[]): Job | undefined {
  if (running.length >= jobsAtOnce) return undefined;
  const untimed = waiting.filter(({ project }) => project !== 'timed');
  if (untimed.length === 0) return running.length === 0 ? waiting[0] : undefined;
  return untimed.find((job) => !isHostJob(job) || running.filter(isHostJob).length < hostJobsAtOnce);
}

export function isHostJob({ project }: Job): boolean {
  return project === 'hosts';
}
