/**
 * The schema for a report on a node's etcd data. After quorum loss, operators use these reports to choose which node to
 * recover from. Each section states where its values came from: the etcd API if etcd is running, otherwise the files on
 * disk.
 */
import * as z from 'zod';
import { nameSchema } from '../../enrolment/identity.js';
import { hexIdSchema, instantSchema, uint64Schema } from '../scalars.js';
import { raftPositionSchema } from './healing.js';
import { serviceStateSchema, specViewSchema } from './node-observation.js';

/** Upper bound on cluster size, including learners and unstarted members. */
const membersMax = 32;
const quarantinesMax = 50;

export const reportedMemberSchema = z.strictObject({
  id: hexIdSchema,
  name: z.string().max(1_000),
  peerURLs: z.array(z.string().max(1_000)).max(16),
  role: z.enum(['voter', 'learner']),
});
export type ReportedMember = z.infer<typeof reportedMemberSchema>;

/** The status reported by the local etcd. Without quorum, `healthy` is false but all fields are still available. */
const runningEtcd = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('notRunning') }),
  z.strictObject({ kind: z.literal('silent'), why: z.string().max(1_000) }),
  z.strictObject({
    kind: z.literal('answers'),
    version: z.string().max(100),
    clusterId: hexIdSchema,
    memberId: hexIdSchema,
    /** Whether a linearizable read on this member succeeded. */
    healthy: z.boolean(),
    isLearner: z.boolean(),
    revision: uint64Schema,
    appliedIndex: uint64Schema,
    term: uint64Schema,
    members: z.array(reportedMemberSchema).max(membersMax),
  }),
]);

const walEnd = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('read'),
    /** Whether the last WAL write was incomplete. If so, the fields below give the position before that write. */
    torn: z.boolean(),
    /** The term and commit index from the member's last persisted raft hard state. */
    term: uint64Schema,
    commit: uint64Schema,
    lastTerm: uint64Schema,
    lastIndex: uint64Schema,
    /**
     * Modification time of the newest WAL segment. It is updated not only by new entries, but also by votes, commit
     * index changes and preallocation.
     */
    changedAt: instantSchema,
  }),
  z.strictObject({ kind: z.literal('unreadable'), why: z.string().max(1_000) }),
]);

const database = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('notRead'), why: z.string().max(1_000) }),
  z.strictObject({
    kind: z.literal('read'),
    bytes: z.int().min(0),
    revision: uint64Schema,
    consistentIndex: uint64Schema,
    members: z.array(reportedMemberSchema).max(membersMax),
    /**
     * The source of `members`. If `log`, the list came from the raft log and is the membership that etcd will start
     * with. If unset, the list came from the database and may be stale: it can show a voter as a learner or include
     * removed members.
     */
    membersFrom: z.literal('log').optional(),
  }),
]);

const data = z.discriminatedUnion('kind', [
  /** There is no WAL: the data directory is empty, is missing or contains unrelated files. */
  z.strictObject({ kind: z.literal('none'), why: z.string().max(1_000) }),
  z.strictObject({ kind: z.literal('unknown'), why: z.string().max(1_000) }),
  z.strictObject({
    kind: z.literal('wal'),
    clusterId: hexIdSchema,
    memberId: hexIdSchema,
    end: walEnd,
    database,
  }),
]);

export const diskReportSchema = z.strictObject({
  node: nameSchema,
  observedAt: instantSchema,
  spec: specViewSchema,
  service: serviceStateSchema,
  dataDir: z.string().nullable(),
  etcd: runningEtcd,
  data,
  /** Quarantined data on this node, oldest first. */
  quarantines: z
    .array(
      z.strictObject({
        path: z.string(),
        at: instantSchema.nullable(),
        bytes: z.number().min(0),
        clusterId: hexIdSchema.nullable(),
        memberId: hexIdSchema.nullable(),
      }),
    )
    .max(quarantinesMax),
  /**
   * The highest raft position that this agent has seen for each member. A position is included only after a later
   * linearizable read shows that the member has written it to disk.
   */
  remembered: z.array(raftPositionSchema.extend({ memberId: hexIdSchema })).max(32),
  /**
   * The last successful linearizable read on this member, or null if none was observed. `at` is the read's start time,
   * according to this node's clock. Every write acknowledged before that time is in the raft log at or below `index`.
   */
  served: z.strictObject({ memberId: hexIdSchema, at: instantSchema, index: uint64Schema }).nullable(),
  paused: z.boolean(),
});
export type DiskReport = z.infer<typeof diskReportSchema>;
export { membersMax as reportedMembersMax, quarantinesMax as reportedQuarantinesMax };
