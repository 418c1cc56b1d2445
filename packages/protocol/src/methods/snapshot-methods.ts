/** RPC methods for snapshots and their uploads. */
import * as z from 'zod';
import { defineMethods } from '../rpc/method-table.js';
import { binaryChunkSchema, bytesReceivedSchema } from '../schemas/chunks.js';
import { etcdBinarySelectorSchema } from '../schemas/host/etcd-install.js';
import { pathSchema, sha256Schema } from '../schemas/scalars.js';
import {
  s3DestinationCheckSchema,
  uploadConfigSchema,
  uploadResultSchema,
  uploadStatusSchema,
} from '../schemas/spec/s3.js';
import {
  snapshotBytesMax,
  snapshotDefectSchema,
  snapshotNameSchema,
  snapshotScheduleSchema,
  storedSnapshotSchema,
  storedSnapshotsMax,
  zeroedRecordSchema,
} from '../schemas/spec/snapshots.js';

const announcedSnapshot = z.strictObject({
  sha256: sha256Schema,
  bytes: z.int().min(1).max(snapshotBytesMax),
});

export const snapshotMethods = defineMethods({
  /** Lists the snapshots stored on this host, oldest first. */
  'snapshot.list': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({
      directory: z.string(),
      freeBytes: z.int().min(0),
      snapshots: z.array(storedSnapshotSchema).max(storedSnapshotsMax),
      schedule: snapshotScheduleSchema.nullable(),
    }),
  },
  /** Like `snapshot.list`, but works without the snapshot directory. */
  'snapshot.available': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({
      /** The directory with the most space for working files. */
      directory: z.string(),
      freeBytes: z.int().min(0),
      snapshots: z.array(storedSnapshotSchema).max(storedSnapshotsMax),
      /** The reason why the stored backups are omitted. */
      unreadable: z.string().nullable(),
    }),
  },
  /** Tests whether a directory can store backups. */
  'snapshot.testDirectory': {
    roles: ['coordinator'],
    params: z.strictObject({ dir: pathSchema }),
    result: z.strictObject({ isReadableByOthers: z.boolean() }),
  },
  /** Lists the wrong and damaged snapshots, which `snapshot.list` shows as unverified. */
  'snapshot.defects': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ defects: z.record(snapshotNameSchema, snapshotDefectSchema) }),
  },
  /** Lists the scheduled snapshots that `snapshot.list` omits for lack of valid metadata. */
  'snapshot.withoutMetadata': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ names: z.array(snapshotNameSchema).max(storedSnapshotsMax) }),
  },
  /** Checks the database in a stored snapshot, and records any damage. */
  'snapshot.check': {
    roles: ['coordinator'],
    params: z.strictObject({
      sha256: sha256Schema,
      /** For 0.6.0: its coordinator sends this flag, and its agent needs it. Afterward, delete the field. */
      withWarnings: z.literal(true).optional(),
    }),
    result: z.strictObject({
      defect: snapshotDefectSchema.nullable(),
      /** Uncertain signs of damage. */
      warnings: z.array(z.string()).optional(),
    }),
  },
  /**
   * Returns the local member's values that have a zeroed block, unless the log or another member confirms them. `found`
   * adds those of a snapshot that the coordinator has just taken from it.
   */
  'snapshot.zeroed': {
    roles: ['coordinator'],
    params: z.strictObject({ found: z.array(zeroedRecordSchema) }),
    result: z.strictObject({ unsettled: z.array(zeroedRecordSchema) }),
  },
  /**
   * Starts or resumes a snapshot upload (see `install.beginBinary`). If the host already has the snapshot, `received` equals
   * the snapshot's size.
   */
  'snapshot.beginBinary': { roles: ['coordinator'], params: announcedSnapshot, result: bytesReceivedSchema },
  'snapshot.binaryPiece': { roles: ['coordinator'], params: binaryChunkSchema, result: bytesReceivedSchema },
  /**
   * Verifies a snapshot's SHA-256 hash and its embedded checksum. A newly uploaded snapshot is then added to the host's
   * stored snapshots. If `trial` is set, also runs a test restore in a temporary directory and reads the data back
   * through etcd. The test takes minutes for a large snapshot, and refuses a wrong or damaged one. Idempotent.
   */
  'snapshot.verify': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema, trial: z.boolean() }),
    result: storedSnapshotSchema,
  },
  /**
   * Like `snapshot.verify`, but runs the test restore with a different etcd binary. The binary must already be
   * installed.
   */
  'snapshot.verifyWith': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema, program: etcdBinarySelectorSchema }),
    result: storedSnapshotSchema,
  },
  /**
   * Copies this node's database file and stores it as a snapshot, for use when etcd is not responding. Fails with
   * `busy` while etcd is still writing to the file.
   */
  'snapshot.ofDatabase': { roles: ['coordinator'], params: z.strictObject({}), result: storedSnapshotSchema },
  /**
   * Creates a snapshot from the data directory that was quarantined by the given restore or undo operation. The agent
   * starts etcd on a copy of the directory so that the snapshot includes every WAL entry; the original is not modified.
   * Takes minutes for a large database.
   */
  'snapshot.ofOperation': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: storedSnapshotSchema,
  },
  /**
   * Like `snapshot.ofOperation`, but for the current data directory of a member that has no quorum. Fails with `busy`
   * while etcd is still writing to its database.
   */
  'snapshot.ofWal': { roles: ['coordinator'], params: z.strictObject({}), result: storedSnapshotSchema },
  /** The running task, and the size of its temporary files. */
  'snapshot.progress': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ task: z.string().max(200).nullable(), writtenBytes: z.int().min(0) }),
  },
  /** Reads a chunk of a stored snapshot, starting at `offset`. Returns an empty chunk at the end of the file. */
  'snapshot.readBinary': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema, offset: z.int().min(0) }),
    result: z.strictObject({ bytes: z.int().min(1), attachment: binaryChunkSchema.shape.attachment }),
  },
  /**
   * Deletes a snapshot that a coordinator uploaded to this host. Does not apply to scheduled snapshots, which the agent
   * prunes automatically.
   */
  'snapshot.forget': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema }),
    result: z.strictObject({ removed: z.boolean() }),
  },
  /** Tests a destination from this host by writing a small object. Stores nothing on the host. */
  's3.check': {
    roles: ['coordinator'],
    /** `log` also tests the prefix of the log archive. */
    params: z.strictObject({ config: uploadConfigSchema, log: z.literal(true).optional() }),
    result: s3DestinationCheckSchema,
  },
  /** Stores the destination and its credentials. Ignored unless the spec has `s3`. No method returns the credentials. */
  's3.configure': {
    roles: ['coordinator'],
    params: z.strictObject({ config: uploadConfigSchema }),
    result: z.strictObject({}),
  },
  's3.status': { roles: ['coordinator'], params: z.strictObject({}), result: uploadStatusSchema },
  /** Takes, verifies and uploads a snapshot now. It counts as a scheduled snapshot. Takes minutes for a large database. */
  's3.upload': { roles: ['coordinator'], params: z.strictObject({}), result: uploadResultSchema },
});
