/**
 * Operations that replace the whole cluster's data: a restore, or undoing a restore. While an operation is in progress,
 * it appears in every member spec, and agents run its steps but take no automatic action.
 */
import * as z from 'zod';
import { nameSchema } from '../enrolment/identity.js';
import { positionSchema } from './healing.js';
import { hexIdSchema, sha256Schema } from './ids.js';
import { dataDirSchema } from './node-observation.js';

/** A previous incarnation of this cluster. An operation may quarantine only data from such a cluster. */
export const previousClusterSchema = z.strictObject({ bootstrapId: z.uuid(), clusterId: hexIdSchema });
export type PreviousCluster = z.infer<typeof previousClusterSchema>;
/**
 * Number of previous cluster IDs to remember. If a node misses more restores than this, its data is treated as
 * belonging to another cluster.
 */
export const previousClustersMax = 8;

/** Maximum snapshot size, well above etcd's recommended database limit of 8 GiB. */
const snapshotBytesMax = 64 * 1024 ** 3;
/**
 * Maximum revision bump for a restore. The resulting revision must fit in 63 bits. A restore normally sets the revision
 * to one billion above the highest known value.
 */
export const bumpRevisionMax = 1_000_000_000_000_000;

const operationBase = {
  id: z.uuid(),
  /** The coordinator command that resumes the operation. */
  command: z.string().min(1).max(200),
  /** The participating nodes. For a restore, these are the cluster's initial members. */
  nodes: z.array(nameSchema).min(1).max(9),
};

/**
 * A restore or undo operation. It contains the inputs for every step, so the agents and the coordinator need no other
 * state to resume it after a crash.
 */
export const operationSchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('restore'),
    ...operationBase,
    snapshot: z.strictObject({
      sha256: sha256Schema,
      bytes: z.int().min(1).max(snapshotBytesMax),
      /** The amount to add to the revision. All earlier revisions are marked as compacted. 0 disables the bump. */
      bumpRevision: z.int().min(0).max(bumpRevisionMax),
    }),
  }),
  z.strictObject({
    kind: z.literal('undo'),
    ...operationBase,
    /** The ID of the operation to undo. The data that it quarantined is moved back into place. */
    of: z.uuid(),
  }),
]);
export type ClusterOperation = z.infer<typeof operationSchema>;

/** A node's current data directory and any data that an operation quarantined on that node. */
export const operationViewSchema = z.strictObject({
  dataDir: dataDirSchema,
  /** The data that the operation quarantined. The IDs are null if it has no readable WAL. */
  quarantine: z
    .strictObject({
      path: z.string(),
      clusterId: hexIdSchema.nullable(),
      memberId: hexIdSchema.nullable(),
      /**
       * The last position in the quarantined WAL. Omitted if it is unreadable or the agent cannot snapshot quarantined
       * data.
       */
      log: positionSchema.optional(),
    })
    .nullable(),
  /**
   * If this node has an unfinished repair, the bootstrap ID of the cluster that the repair belongs to; otherwise null.
   * The node must not use its pre-repair data to vote in that cluster.
   */
  repairOf: z.uuid().nullable(),
  /** Whether the data directory is still on the file system that last held the data. */
  fileSystem: z.enum(['same', 'other', 'neverSeen']),
  freeBytes: z.number(),
});
export type OperationView = z.infer<typeof operationViewSchema>;
