/** RPC methods for the key history and the log archive. */

import * as z from 'zod';
import { rpcLimits } from '../rpc/limits.js';
import { defineMethods } from '../rpc/method-table.js';
import { instantSchema, sha256Schema } from '../schemas/scalars.js';
import { snapshotNameSchema, storedSnapshotSchema, storedSnapshotsMax } from '../schemas/spec/snapshots.js';
import { thresholds } from '../thresholds.js';

export const historyLimits = {
  changesMax: 1_000,
  /** Longer keys and values are truncated in a listing. */
  keyBytesMax: 1024,
  valueBytesMax: 4096,
  uploadedRangesMax: 16,
  /** Bounds a replay that makes progress. A stalled one fails much sooner. */
  replayMsMax: rpcLimits.dataRequestMsMax,
} as const;

/** Revisions, raft indexes and times in milliseconds stay far below 2^53. */
const count = z.int().min(0);
export const historySchema = z.string().regex(/^[0-9a-f-]{53}$/);

/** Identifies a cluster between two restores. Revisions and raft indexes are comparable only within one history. */
export function historyIdOf(cluster: { readonly bootstrapId: string; readonly clusterId: string }): string {
  return `${cluster.bootstrapId}-${cluster.clusterId}`;
}

/** Contains no keys or values, so peers may read it. */
const archiveStatusSchema = z.strictObject({
  history: historySchema,
  /** The age of the oldest write that is not yet in this host's archive or, with S3, in the bucket. */
  lagMs: count,
  /** `noBase` and `replay` mean that the archive cannot be restored. The other kinds explain a lag. */
  problem: z
    .strictObject({ kind: z.enum(['archive', 'upload', 'noBase', 'replay']), text: z.string().max(1_000) })
    .nullable(),
  upload: z
    .strictObject({
      destination: z.string().max(1_100),
      /** The raft entries that are known to be in the bucket. */
      ranges: z.array(z.strictObject({ after: count, last: count })).max(historyLimits.uploadedRangesMax),
      /** Whether this agent is the one that uploads. */
      isActive: z.boolean(),
    })
    .nullable(),
});
export type ArchiveStatus = z.infer<typeof archiveStatusSchema>;

export function isArchiveDegraded({ lagMs, problem }: Pick<ArchiveStatus, 'lagMs' | 'problem'>): boolean {
  return lagMs > thresholds.backup.archiveLagMsMax || isArchiveUnrestorable(problem);
}

export function isArchiveUnrestorable(problem: ArchiveStatus['problem']): boolean {
  return problem?.kind === 'noBase' || problem?.kind === 'replay';
}

const momentSchema = z.strictObject({ revision: count, at: instantSchema });

/** A base snapshot, and the end of the unbroken log that follows it. */
const recoverableRangeSchema = z.strictObject({
  history: historySchema,
  name: snapshotNameSchema,
  sha256: sha256Schema,
  from: momentSchema,
  until: momentSchema,
  /** If the log continues after a gap, the newest revision in it. */
  afterGap: count.nullable(),
});
export type RecoverableRange = z.infer<typeof recoverableRangeSchema>;

const sampleSchema = z.strictObject({ atMs: count, revision: count, minIndex: count, maxIndex: count });

/** See `resolveTimeToRevision` in the etcd package. */
const timeResolutionSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('resolved'), sample: sampleSchema }),
  z.strictObject({ kind: z.literal('ambiguous') }),
  z.strictObject({
    kind: z.literal('unknown'),
    before: sampleSchema.nullable(),
    after: sampleSchema.nullable(),
  }),
]);

/** A replay continues to `index` after reaching `revision`, which includes later changes to users and leases. */
export const replayTargetSchema = z.union([
  z.literal('end'),
  z.strictObject({ revision: count, index: count }),
]);
export type ReplayTarget = z.infer<typeof replayTargetSchema>;

/** Bytes as escaped by `formatKey`. */
const escaped = z.string().regex(/^\P{Cc}*$/u);

/** See `DeletionCascade` in the etcd package. The strings are unescaped keys in latin1. */
const cascadeSchema = z.strictObject({
  target: z.strictObject({ root: z.string(), kind: z.enum(['namespace', 'crd']), name: z.string() }),
  isComplete: z.boolean(),
  preceding: z.strictObject({ objects: count, revision: count }),
  previousRevision: count.optional(),
  directories: z.array(z.string()).optional(),
  presumedDependents: z.array(z.string()).optional(),
});
export type CascadeDeleteSummary = z.infer<typeof cascadeSchema>;

const keyChangeSchema = z.strictObject({
  /** The first revision, and the last one of a mass delete that took several requests. */
  revision: count,
  lastRevision: count,
  /** The last observation before the change. Null if the agent was not monitoring the member at that time. */
  at: instantSchema.nullable(),
  /** `expire` is a delete caused by an expired or revoked lease. */
  operation: z.enum(['create', 'update', 'delete', 'expire']),
  /** The common prefix if `keys` is greater than 1. */
  key: escaped,
  keys: count,
  /** The number of deleted keys that had a lease. */
  leased: count,
  user: escaped.nullable(),
  value: escaped.optional(),
  /** Whether the key or the value was truncated. */
  truncated: z.boolean(),
  /** Set if `key` is a Kubernetes Namespace or CRD, and `keys` counts its objects. */
  cascade: cascadeSchema.optional(),
  /** Set for a Kubernetes deletion. `key` is its main root, and `keys` counts its objects. */
  objects: z
    .strictObject({
      /** The API server's prefix, unescaped. */
      registry: z.string(),
      lastRootRevision: count,
      /** The names of all roots. A large deletion has only the first few. */
      names: z.array(escaped),
      roots: count,
      isTerminating: z.boolean(),
      isRoutine: z.boolean(),
    })
    .optional(),
});
export type KeyChange = z.infer<typeof keyChangeSchema>;

const keyChangeLogSchema = z.strictObject({
  /** Oldest first. */
  changes: z.array(keyChangeSchema).max(historyLimits.changesMax),
  /** Whether older changes were omitted because of the limit, or were not searched after a delete was found. */
  more: z.boolean(),
  /** Set if the search stopped early, because this host has no history up to and including that revision. */
  historyAfter: z.strictObject({ revision: count, at: instantSchema.nullable() }).nullable(),
});
export type KeyChangeLog = z.infer<typeof keyChangeLogSchema>;

/** The revisions of a deletion's roots, as `history.deletedObjects` takes them. */
const rootRangeSchema = z.strictObject({ first: count, last: count });

const nameSearchSchema = z.strictObject({
  /** The latest deletion of each object that the name can mean. */
  matches: z.array(
    rootRangeSchema.extend({
      name: escaped,
      /** False if the deletion began before the history. */
      isComplete: z.boolean(),
      /** Whether a wider range selects it too. */
      isGroupable: z.boolean(),
      /** The object's previous deletion, if the search met one. */
      previous: rootRangeSchema.nullable(),
    }),
  ),
  /** Without a match, a few deleted objects that may have been meant. */
  similar: z.array(escaped),
});

const logQuerySchema = z.strictObject({
  prefix: z.base64().max(2 * historyLimits.keyBytesMax),
  /** Without a lower bound, only etcd's own history is searched. */
  since: z.union([z.strictObject({ atMs: count }), z.strictObject({ revision: count })]).nullable(),
  until: z.union([z.strictObject({ atMs: count }), z.strictObject({ revision: count })]).nullable(),
  limit: z.int().min(1).max(historyLimits.changesMax),
  values: z.boolean(),
});

/** A database may be reduced to the keys that meet all of these conditions. */
export const keySelectionSchema = z.strictObject({
  prefix: logQuerySchema.shape.prefix,
  deletedAfter: count.optional(),
  /** A Kubernetes Namespace or CRD, with its contents and their dependents. */
  objectsOf: cascadeSchema.shape.target.optional(),
});
export type KeySelection = z.infer<typeof keySelectionSchema>;

export const replayedSchema = z.strictObject({ snapshot: storedSnapshotSchema, revision: count });

export const historyMethods = defineMethods({
  /** Answers from memory. `archive` is null unless the spec has `snapshots.continuous`. */
  'peer.archive': {
    roles: ['coordinator', 'peer'],
    params: z.strictObject({}),
    result: z.strictObject({ archive: archiveStatusSchema.nullable() }),
  },
  /** Archives the newest writes, and lists what this host can recover. */
  'history.ranges': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ ranges: z.array(recoverableRangeSchema).max(storedSnapshotsMax) }),
  },
  /** Finds the revision that was current at a time, by this host's clock. */
  'history.resolve': {
    roles: ['coordinator'],
    params: z.strictObject({ history: historySchema, atMs: count }),
    result: timeResolutionSchema,
  },
  /** Counts the revisions whose time this host knows. */
  'history.countDated': {
    roles: ['coordinator'],
    /** A `history` of null is the current one. */
    params: z.strictObject({
      history: historySchema.nullable(),
      revisions: z.array(count).max(historyLimits.changesMax),
    }),
    result: z.strictObject({ dated: count }),
  },
  /** Lists the newest changes under a prefix. The result has keys and values, so it must not be logged or stored. */
  'history.changes': {
    roles: ['coordinator'],
    /** A `history` of null is the current one. */
    params: logQuerySchema.extend({
      history: historySchema.nullable(),
      /** For 0.6.0: its coordinator sends this flag, and its agent needs it, unless `deletion` is set. Afterward, delete it. */
      groupsDeletions: z.boolean().optional(),
      /** Lists only one cascade of the key in `prefix`: the latest, or the one that includes `revision`. */
      deletion: z
        .strictObject({ root: z.string().max(historyLimits.keyBytesMax), revision: count.nullable() })
        .optional(),
    }),
    /** `compacted` is the oldest revision that the member has, or null if the history is not the member's. */
    result: keyChangeLogSchema.extend({
      compacted: count.nullable(),
      /** Whether routine Kubernetes changes were left out. */
      omitsRoutine: z.boolean().optional(),
      /** Under a Kubernetes prefix, the newest deletions beyond the limit, oldest first. */
      earlierDeletions: z.array(keyChangeSchema).optional(),
    }),
  },
  /** Finds deleted Kubernetes objects by `KIND/[NAMESPACE/]NAME` or key, with one result for each name. */
  'history.findDeleted': {
    roles: ['coordinator'],
    params: z.strictObject({
      history: historySchema.nullable(),
      registry: z.string().max(historyLimits.keyBytesMax),
      names: z.array(z.string().max(historyLimits.keyBytesMax)).max(historyLimits.changesMax),
    }),
    /** `historyAfter` is set if the search reached the start of this host's history. */
    result: z.strictObject({ results: z.array(nameSearchSchema), historyAfter: count.nullable() }),
  },
  /**
   * Stores the Kubernetes objects whose roots were deleted from `first` to `last`, as a file of log segments. Each entry is
   * a protobuf message with the key, the last intact value if it is known, the root's name, and three flags: whether the object
   * is a root, whether it had a lease, and whether it is unrelated turnover.
   */
  'history.deletedObjects': {
    roles: ['coordinator'],
    params: z.strictObject({
      history: historySchema.nullable(),
      registry: z.string().max(historyLimits.keyBytesMax),
      first: count,
      last: count,
    }),
    /** `historyAfter` is set if the deletion begins before this host's history. */
    result: z.strictObject({ file: storedSnapshotSchema, historyAfter: count.nullable() }),
  },
  /**
   * Replays the log onto a stored snapshot. `uploaded` names segments that were sent with `snapshot.beginBinary`, and the
   * raft index of the snapshot; otherwise, this host's archive is used. The result may lack the keys that `keys` does not select.
   *
   * The replay and its result outlive the connection. A request with the same `requestId` gets the same result. With
   * `reuse`, so does any equal request, unless it is for the end of this host's log.
   */
  'history.replayAndKeep': {
    roles: ['coordinator'],
    params: z.strictObject({
      sha256: sha256Schema,
      uploaded: z.strictObject({ history: historySchema, index: count, sha256: sha256Schema }).optional(),
      target: replayTargetSchema,
      keys: keySelectionSchema.optional(),
      reuse: z.boolean(),
      requestId: z.uuid(),
    }),
    result: replayedSchema,
  },
});
