/** Schemas for the etcd snapshots stored on an agent and the results of their test restores. */
import * as z from 'zod';
import { instantSchema, sha256Schema, uint64Schema } from './ids.js';
import { snapshotPolicySchema } from './snapshot-policy.js';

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
