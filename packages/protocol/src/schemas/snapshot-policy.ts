/**
 * Defines the schedule and retention policy for automatic snapshots, and selects the snapshots to prune. The policy is
 * part of the member spec. Durations are in milliseconds.
 */
import * as z from 'zod';
import { pathSchema } from './path.js';

const day = 24 * 60 * 60 * 1000;

export const snapshotPolicySchema = z.strictObject({
  /** Time between snapshots for the cluster as a whole. Only one agent takes a snapshot in each interval. */
  everyMs: z
    .int()
    .min(10_000)
    .max(365 * day),
  /** The number of verified scheduled snapshots that each node retains. */
  keep: z.int().min(1).max(100).default(8),
  /** Snapshots older than this are pruned, except for each node's newest verified snapshot. */
  maxAgeMs: z
    .int()
    .min(60_000)
    .max(3650 * day)
    .default(30 * day),
  /** The directory to store snapshots in. Defaults to `snapshots` in the agent's state directory. */
  dir: pathSchema.optional(),
  /** Minimum disk space to leave free, in addition to the space needed for the snapshot and its test restore. */
  minFreeBytes: z
    .int()
    .min(0)
    .default(1024 ** 3),
});
export type SnapshotPolicy = z.infer<typeof snapshotPolicySchema>;

/** The snapshot fields that determine retention. */
export interface Prunable {
  readonly at: string;
  readonly verified: object | null;
}

/**
 * Returns the snapshots to delete, oldest first. The newest verified snapshot and any later ones are always kept, so a
 * snapshot is deleted only if a newer one is known to be restorable.
 */
export function snapshotsToPrune<T extends Prunable>(
  snapshots: readonly T[],
  { keep, maxAgeMs }: Pick<SnapshotPolicy, 'keep' | 'maxAgeMs'>,
  nowMs: number,
): T[] {
  const byAge = [...snapshots].sort((a, b) => Date.parse(b.at) - Date.parse(a.at));
  const newest = byAge.findIndex(({ verified }) => verified !== null);
  if (newest === -1) return [];
  let kept = 1;
  const going = byAge.slice(newest + 1).filter(({ at, verified }) => {
    const stays = verified !== null && kept < keep && nowMs - Date.parse(at) <= maxAgeMs;
    if (stays) kept += 1;
    return !stays;
  });
  return going.reverse();
}
