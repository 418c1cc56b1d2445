/**
 * Schemas for the self-healing policy and status. The policy is part of the member spec. Agents report the status to
 * each other and to the coordinator. Durations are in milliseconds.
 */
import * as z from 'zod';
import { nameSchema } from '../../enrolment/identity.js';
import { hexIdSchema, instantSchema, uint64Schema } from '../scalars.js';

const ms = (least: number, most: number) => z.int().min(least).max(most);
const day = 24 * 60 * 60 * 1000;

/** Settings for automatic repairs. Operators can override the defaults under `healing:` in the topology file. */
export const healingPolicySchema = z.strictObject({
  /** `watch` is a dry-run mode: the agent reports what it would do and why, but takes no action. */
  mode: z.enum(['heal', 'watch']).default('heal'),
  /** How long a newly started agent must observe the cluster before it may begin a repair. */
  watchMs: ms(0, day).default(5_000),
  /**
   * How long a fault must persist before it is repaired. The delay rules out transient states, such as a file system
   * that is still being mounted.
   */
  evidenceMs: ms(0, day).default(1_000),
  /**
   * How long a running etcd may be unresponsive before it is considered hung. The default is well above both a slow
   * fsync (1 s) and the election timeout in the topology template (2.5 s).
   */
  hangMs: ms(1_000, day).default(10_000),
  /** Minimum uptime before etcd can be considered hung. Until then, it may still be replaying its log or catching up. */
  hangUptimeMs: ms(0, day).default(60_000),
  /**
   * How long the agent waits before restarting an etcd that was stopped manually. The delay gives operators time to
   * restart it themselves.
   */
  stoppedMs: ms(0, day).default(60_000),
  /**
   * How long the agent waits before re-adding a member that was removed manually. The delay gives operators time to add
   * the member back themselves.
   */
  removedMs: ms(0, day).default(60_000),
  /**
   * How long to wait before removing an unstarted member whose node is unreachable. The default is generous because
   * provisioning a host can take several minutes.
   */
  orphanMs: ms(1_000, 7 * day).default(15 * 60_000),
  /** How long all peers must report a member as inactive before a reinstalled host can replace that member. */
  replaceMs: ms(1_000, day).default(10_000),
  /** A member is considered to be flapping if it fails again within this time after a repair. */
  holdMs: ms(0, day).default(10 * 60_000),
  /** Maximum number of automatic repairs per node per day. A node that needs more has a problem that repairs cannot fix. */
  repairsPerDayMax: z.int().min(1).max(100).default(3),
  /** A joining member that receives no data for this long is removed and added again. */
  joinStallMs: ms(1_000, day).default(5 * 60_000),
  /** How long quarantined data directories are kept. The newest one is never removed. */
  quarantineMs: ms(0, 365 * day).default(7 * day),
  /**
   * Limit on the combined size of a node's quarantined data directories, not counting the newest one. Defaults to twice
   * the maximum database size recommended for etcd.
   */
  quarantineBytesMax: z
    .int()
    .min(0)
    .default(16 * 1024 ** 3),
  /** The latency above which a member is slow. This key and the next have no default, so that stored specs do not change. */
  slowMs: ms(10, 60_000).optional(),
  /** If false, a slow leader keeps its leadership. */
  moveSlowLeader: z.boolean().optional(),
});
export type HealingPolicy = z.infer<typeof healingPolicySchema>;

/**
 * One node's view of another. Each `…ForMs` field is the time spent in the corresponding state, measured on the
 * observer's clock.
 */
const reachabilitySchema = z.strictObject({
  node: nameSchema,
  agent: z.enum(['up', 'silent', 'unknown']),
  agentForMs: z.int().min(0),
  /** The state of the other node's etcd. `unhealthy` means that it responds but linearizable reads fail. */
  etcd: z.enum(['healthy', 'unhealthy', 'silent', 'unknown']),
  etcdForMs: z.int().min(0),
});
export type Reachability = z.infer<typeof reachabilitySchema>;

/** A position in the raft log. */
export const raftPositionSchema = z.strictObject({ term: uint64Schema, index: uint64Schema });
export type RaftPositionView = z.infer<typeof raftPositionSchema>;

/** The result of `peer.view`: an agent's view of itself and its peers. */
export const peerViewSchema = z.strictObject({
  node: nameSchema,
  /** The generation of the agent's spec. Until a spec is applied, this is 0 and the IDs below are null. */
  generation: z.int().min(0),
  /** Also null until the agent has observed the cluster. */
  bootstrapId: z.uuid().nullable(),
  clusterId: hexIdSchema.nullable(),
  /** Nodes that the agent's current spec excludes from the cluster. */
  unwanted: z.array(nameSchema).max(9),
  memberId: hexIdSchema.nullable(),
  /** The state of the agent's local etcd. */
  etcd: z.enum(['healthy', 'unhealthy', 'starting', 'down', 'unknown']),
  etcdForMs: z.int().min(0),
  /**
   * The agent's repair status: `rejoin` if a repair is needed but has not started, or `repairing` if one is in
   * progress.
   */
  intent: z.enum(['none', 'rejoin', 'repairing']),
  paused: z.boolean(),
  /** Age of the agent's newest verified scheduled snapshot. Null if there is none, and omitted if not yet known. */
  snapshotAgeMs: z.int().min(0).nullable().optional(),
  /**
   * The agent's part in automatic maintenance: its member is next in line (`queued`) or is blocked (`defragmenting`),
   * or other work on the node postpones defragmentation (`held`). Omitted otherwise.
   */
  maintenance: z.enum(['queued', 'defragmenting', 'held']).optional(),
  sights: z.array(reachabilitySchema).max(9),
  /**
   * The highest raft position that this agent has seen for each member. A position is included only after a later
   * linearizable read, or later commits, show that the member has written it to disk.
   */
  remembered: z.array(raftPositionSchema.extend({ memberId: hexIdSchema })).max(32),
});
export type PeerView = z.infer<typeof peerViewSchema>;

/** The last quorum in which an agent saw its own member serve. */
export const witnessedQuorumSchema = z.strictObject({
  ageMs: z.int().min(0),
  serving: z.array(hexIdSchema).max(32),
  /** The nodes whose etcd had already stopped before that quorum, and has not been seen since. */
  absent: z.array(nameSchema).max(32),
  /**
   * An entry that the voters committed without the absent nodes, with the commit index just after it. Omitted if the
   * agent cannot vouch for it, for example because its member has restarted.
   */
  barrier: z
    .strictObject({
      ...raftPositionSchema.shape,
      /** `node` is '' if the agent's spec does not have the member. */
      voters: z.array(z.strictObject({ id: hexIdSchema, node: z.string().max(253) })).max(32),
    })
    .optional(),
});
export type LastQuorum = z.infer<typeof witnessedQuorumSchema>;

/**
 * The largest database for which routine comparisons use HashKV, which blocks writes for about a second at this size.
 * Larger ones are compared page by page.
 */
export const hashCheckDbBytesMax = 1024 ** 3;

/**
 * Extra startup time to allow per byte of database, because etcd reads the entire database before serving requests.
 * Assumes a disk throughput of 10 MB/s.
 */
export const dbLoadMsPerByte = 1 / 10_000;

/** The observed values that led the agent to a decision. */
const evidenceSchema = z.record(z.string().max(40), z.union([z.string().max(500), z.number(), z.boolean()]));
export type DecisionEvidence = z.infer<typeof evidenceSchema>;

/** The reason why a healing rule cannot act yet, with the supporting evidence. */
export const waitReasonSchema = z.strictObject({
  rule: z.string(),
  /**
   * A code for what is blocking a self-healing rule. Normally one of `waitCauses`, but newer agents may send other
   * values. Omitted if the rule name already implies the cause.
   */
  cause: z.string().max(60).optional(),
  reason: z.string(),
  evidence: evidenceSchema.optional(),
});
export type WaitReason = z.infer<typeof waitReasonSchema>;

/**
 * An event log entry. It records something that the agent decided, did or declined to do. `seq` increases by one per
 * event and is not reset when the agent restarts.
 */
export const agentEventSchema = z.object({
  seq: z.int().min(1),
  at: instantSchema,
  kind: z.enum(['started', 'decided', 'done', 'failed', 'waiting', 'operator']),
  rule: z.string().max(60),
  message: z.string().max(1_000),
  evidence: evidenceSchema.optional(),
});
export type AgentEvent = z.infer<typeof agentEventSchema>;

/** Maximum number of events per response. This keeps responses well below the frame size limit. */
export const eventsPageMax = 500;

export const healingPauseSchema = z.strictObject({
  until: instantSchema,
  reason: z.string().min(1).max(500),
  by: z.string().min(1).max(200),
});
export type HealingPause = z.infer<typeof healingPauseSchema>;

/** A repair in progress, as recorded in the agent's repair journal. */
const repairViewSchema = z.strictObject({
  id: z.uuid(),
  rule: z.string(),
  stage: z.string(),
  startedAt: instantSchema,
  oldMemberId: hexIdSchema,
  newMemberId: hexIdSchema.optional(),
  quarantine: z.string().optional(),
});
export type RepairView = z.infer<typeof repairViewSchema>;

/** The current result of one safety check. */
export const guardResultViewSchema = z.strictObject({
  guard: z.string(),
  ok: z.boolean(),
  reason: z.string(),
});
export type GuardResultView = z.infer<typeof guardResultViewSchema>;

/** A node's self-healing status, as shown by `coordinator heal status` and `explain`. */
export const healStatusSchema = z.strictObject({
  node: nameSchema,
  policy: healingPolicySchema.nullable(),
  pause: healingPauseSchema.nullable(),
  repair: repairViewSchema.nullable(),
  /** Finished repairs, newest last. */
  history: z
    .array(
      z.strictObject({
        rule: z.string(),
        startedAt: instantSchema,
        endedAt: instantSchema,
        oldMemberId: hexIdSchema,
        newMemberId: hexIdSchema,
      }),
    )
    .max(20),
  /** Human-readable observations, including measured values. */
  seen: z.array(z.strictObject({ what: z.string(), text: z.string() })).max(40),
  /** The next step that the agent plans to take, or null if there is nothing to do. */
  next: z.strictObject({ rule: z.string(), step: z.string(), why: z.string() }).nullable(),
  waiting: z.array(waitReasonSchema).max(40),
  /**
   * Cumulative counters, such as `repairs_total{rule="rejoinDataGone"}`. They reset only if the agent's state is
   * recreated.
   */
  counters: z.record(z.string(), z.number()),
  view: peerViewSchema,
});
export type HealStatus = z.infer<typeof healStatusSchema>;
