/**
 * Schemas for the two operations that replace the whole cluster's data: restore and undo. An operation in progress is
 * recorded in every member spec. Until that entry is cleared, agents run only the operation's steps and suspend all
 * automatic actions.
 */
import * as z from 'zod';
import { nameSchema } from '../../enrolment/identity.js';
import { raftPositionSchema } from '../member/healing.js';
import { dataDirSchema } from '../member/node-observation.js';
import { hexIdSchema, sha256Schema } from '../scalars.js';

/**
 * The bootstrap ID and cluster ID that the cluster had before a restore. A restore or undo uses these IDs to decide
 * whether it may quarantine a data directory.
 */
export const previousClusterSchema = z.strictObject({ bootstrapId: z.uuid(), clusterId: hexIdSchema });
export type PreviousCluster = z.infer<typeof previousClusterSchema>;
/**
 * Number of previous cluster IDs to keep. Each restore changes the cluster ID. If a node misses more than this many
 * restores, its ID is no longer recognized and its data is treated as belonging to another cluster.
 */
export const previousClustersMax = 8;

/**
 * Marks an unrelated cluster whose data the operator has agreed to move aside. It is listed among the previous clusters,
 * which agents of every release quarantine, but only until the restore ends: a repair would later prune its data.
 */
export const foreignBootstrapId = '00000000-0000-0000-0000-000000000000';

export function withoutForeignClusters(previous: readonly PreviousCluster[] = []): PreviousCluster[] {
  return previous.filter(({ bootstrapId }) => bootstrapId !== foreignBootstrapId);
}

/** Maximum snapshot size, well above etcd's recommended database limit of 8 GiB. */
const snapshotBytesMax = 64 * 1024 ** 3;
/**
 * Maximum revision bump for a restore, chosen so that the resulting revision fits in 63 bits. A typical bump is far
 * smaller: it sets the revision to one billion above the highest known value.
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
 * A restore or undo operation. Contains the inputs for every step, so that the agents and the coordinator can resume
 * the operation after a crash without any other state.
 */
export const operationSchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('restore'),
    ...operationBase,
    snapshot: z.strictObject({
      sha256: sha256Schema,
      bytes: z.int().min(1).max(snapshotBytesMax),
      /**
       * The amount to add to the revision, or 0 to leave it unchanged. A bump also marks all earlier revisions as
       * compacted.
       */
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

/** The state of a node's data directory, and of any data that a restore or undo quarantined on that node. */
export const operationViewSchema = z.strictObject({
  dataDir: dataDirSchema,
  /** The data directory that the operation quarantined. The IDs are null if the directory has no readable WAL. */
  quarantine: z
    .strictObject({
      path: z.string(),
      clusterId: hexIdSchema.nullable(),
      memberId: hexIdSchema.nullable(),
      /** The last raft position in the quarantined WAL. Omitted if the WAL is unreadable. */
      log: raftPositionSchema.optional(),
    })
    .nullable(),
  /**
   * If this node has an unfinished repair, the bootstrap ID of the cluster that the repair belongs to; otherwise null.
   * The node must not vote in that cluster with its data from before the repair.
   */
  repairOf: z.uuid().nullable(),
  /** Whether the data directory is on the same file system as when it last contained etcd data. */
  fileSystem: z.enum(['same', 'other', 'neverSeen']),
  freeBytes: z.number(),
  /** Present only if the data cannot be moved aside. */
  moveBlocker: z.string().optional(),
});
export type OperationView = z.infer<typeof operationViewSchema>;
