/**
 * The schedule and retention policy for automatic snapshots, the snapshots stored on an agent, and the results of their
 * test restores. The policy is part of the member spec. Durations are in milliseconds.
 */
import * as z from 'zod';
import { instantSchema, pathSchema, sha256Schema, uint64Schema } from '../scalars.js';

const day = 24 * 60 * 60 * 1000;
export const defaultSnapshotMaxAgeMs = 30 * day;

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
    .default(defaultSnapshotMaxAgeMs),
  /** The directory to store snapshots in. Defaults to `snapshots` in the agent's state directory. */
  dir: pathSchema.optional(),
  /** Minimum disk space to leave free, in addition to the space needed for the snapshot and its test restore. */
  minFreeBytes: z
    .int()
    .min(0)
    .default(1024 ** 3),
  /** Archives the raft log for point-in-time recovery. */
  continuous: z.literal(true).optional(),
});
export type SnapshotPolicy = z.infer<typeof snapshotPolicySchema>;

/** Whether a wrong clock has dated a backup, or the clock is wrong now. Its age is then unknown. */
export function isFutureTimestamp(at: string, nowMs: number): boolean {
  return Date.parse(at) > nowMs + 60_000;
}

/** The snapshot fields that determine retention. */
export interface PrunableSnapshot {
  readonly at: string;
  readonly verified: object | null;
}

/**
 * Returns the snapshots to delete, oldest first. The newest verified snapshot and any later ones are always kept, so a
 * snapshot is deleted only if a newer one is known to be restorable. One from the future is ignored.
 */
export function snapshotsToPrune<T extends PrunableSnapshot>(
  snapshots: readonly T[],
  { keep, maxAgeMs }: Pick<SnapshotPolicy, 'keep' | 'maxAgeMs'>,
  nowMs: number,
): T[] {
  const byAge = snapshots
    .filter(({ at }) => !isFutureTimestamp(at, nowMs))
    .sort((a, b) => Date.parse(b.at) - Date.parse(a.at));
  const newest = byAge.findIndex(({ verified }) => verified !== null);
  if (newest === -1) return [];
  let kept = 1;
  const toPrune = byAge.slice(newest + 1).filter(({ at, verified }) => {
    const stays = verified !== null && kept < keep && nowMs - Date.parse(at) <= maxAgeMs;
    if (stays) kept += 1;
    return !stays;
  });
  return toPrune.reverse();
}

/** Maximum snapshot size, well above etcd's recommended database limit of 8 GiB. */
export const snapshotBytesMax = 64 * 1024 ** 3;

/** A summary of a snapshot's contents, read from a temporary etcd during a test restore. */
export const snapshotContentSchema = z.strictObject({
  revision: uint64Schema,
  /** The number of keys at the snapshot's revision. */
  keys: z.int().min(0),
  /**
   * etcd's hash of all keys and revisions. It can be compared with the hash from any member that has the same minor
   * version, revision and compact revision.
   */
  hash: z.int().min(0),
  /** The revision of the last compaction, or "-1" if the data has never been compacted. */
  compactRevision: z.string().regex(/^-?\d{1,20}$/),
  dbSizeBytes: z.int().min(0),
  /** The etcd minor version used for the test restore. */
  etcdMinor: z.string().max(20),
  tookMs: z.int().min(0),
});
export type SnapshotContent = z.infer<typeof snapshotContentSchema>;

/** A snapshot's file name on the agent, without the directory. */
export const snapshotNameSchema = z
  .string()
  .max(200)
  .regex(/^[A-Za-z0-9][A-Za-z0-9._-]*\.snapshot\.db$/, 'is not a valid snapshot name');

/** Returns the cluster in a scheduled snapshot's name. Its directory may also have files of another cluster. */
export function clusterFromSnapshotName(name: string): string {
  return name.replace(/-\d{8}T\d{6}Z-rev\d+\.snapshot\.db$/, '');
}

/** Returns 0 unless the name is that of a scheduled snapshot. */
export function revisionFromSnapshotName(name: string): number {
  return Number(/-rev(\d+)\.snapshot\.db$/.exec(name)?.[1] ?? 0);
}

export const storedSnapshotSchema = z.strictObject({
  name: snapshotNameSchema,
  /** Hash of the whole file. */
  sha256: sha256Schema,
  bytes: z.int().min(1),
  /** When the snapshot was taken or received. */
  at: instantSchema,
  /** A `scheduled` snapshot was taken by this agent. A `received` snapshot was uploaded by a coordinator. */
  origin: z.enum(['scheduled', 'received']),
  /**
   * The status of the snapshot's embedded checksum. `right` means that it is valid. `none` means that there is no
   * checksum, because the snapshot is a copy of a member's `db` file.
   */
  seal: z.enum(['right', 'none']),
  /**
   * The time and result of the successful test restore. Null if the snapshot has not passed a test restore on this
   * host.
   */
  verified: z.strictObject({ at: instantSchema, content: snapshotContentSchema }).nullable(),
});
export type StoredSnapshot = z.infer<typeof storedSnapshotSchema>;

/** The reason why a snapshot does not count as a backup. */
export const snapshotDefectSchema = z.object({
  /**
   * - `wrong`: its keys differ from those of the other members.
   * - `damaged`: the database in it is damaged, although its checksum matches.
   * - `altered`: this copy is unreadable or does not match its checksum. Other copies may be intact.
   */
  kind: z.enum(['wrong', 'damaged', 'altered']),
  reason: z.string(),
  /** When the defect was found. */
  at: instantSchema,
});
export type SnapshotDefect = z.infer<typeof snapshotDefectSchema>;

/** Returns the rest of a sentence that starts with the snapshot's name. */
export function describeDefect({ kind, reason }: Pick<SnapshotDefect, 'kind' | 'reason'>): string {
  return `${kind === 'wrong' ? 'has wrong data' : 'is damaged'}: ${reason}`;
}

/** A stored value that has a block of zeros. `key` is in Latin-1, and `storedKey` is the bbolt key in hex. */
export const zeroedRecordSchema = z.object({
  revision: z.number(),
  key: z.string(),
  digest: sha256Schema,
  storedKey: z.string(),
});

/** Maximum number of snapshots stored on an agent, regardless of the retention policy. */
export const storedSnapshotsMax = 200;

/** The status of an agent's snapshot schedule. Reported as null if the topology has no schedule. */
export const snapshotScheduleSchema = z.strictObject({
  policy: snapshotPolicySchema,
  /** One sentence that describes what the scheduler is doing or waiting for. */
  now: z.string().max(1_000),
  /** The result of the agent's last snapshot attempt, or null if there has been none since the agent started. */
  last: z.strictObject({ at: instantSchema, ok: z.boolean(), text: z.string().max(1_000) }).nullable(),
});
export type SnapshotScheduleView = z.infer<typeof snapshotScheduleSchema>;
