/** RPC methods for observing and steering repairs. */
import * as z from 'zod';
import { defineMethods } from '../rpc/method-table.js';
import { rewrittenFileSchema } from '../schemas/host/rewritten-files.js';
import { diskReportSchema } from '../schemas/member/disk-report.js';
import {
  agentEventSchema,
  eventsPageMax,
  guardResultViewSchema,
  healingPauseSchema,
  healStatusSchema,
  peerViewSchema,
  witnessedQuorumSchema,
} from '../schemas/member/healing.js';
import {
  outageReportSchema,
  outageReportsMax,
  rejectedClientSchema,
  rejectedClientsMax,
} from '../schemas/member/outages.js';
import { hexIdSchema } from '../schemas/scalars.js';

export const healingMethods = defineMethods({
  /** Returns this agent's view of itself and its peers. Read-only and served from memory. */
  'peer.view': { roles: ['coordinator', 'peer'], params: z.strictObject({}), result: peerViewSchema },
  /** Returns the local member's ID, or null if its database may be an unconfirmed copy of another member's. */
  'peer.independence': {
    roles: ['peer'],
    params: z.strictObject({}),
    result: z.strictObject({ memberId: hexIdSchema.nullable() }),
  },
  /** Returns null unless the member has served while a voter was absent. */
  'peer.witness': {
    roles: ['peer'],
    params: z.strictObject({}),
    result: z.strictObject({ quorum: witnessedQuorumSchema.nullable() }),
  },
  /** Returns a digest of the raft entry at `index`, or null if the member's WAL does not have it. */
  'peer.logEntry': {
    roles: ['peer'],
    params: z.strictObject({ index: z.int().min(1) }),
    result: z.strictObject({ digest: z.string().max(64).nullable() }),
  },
  /** Sent to a node's own address by a host that has the node's identity, but not that address. */
  'peer.reportClone': {
    roles: ['peer'],
    params: z.strictObject({}),
    result: z.strictObject({ isOriginal: z.boolean() }),
  },
  /** The cluster whose members differed when this agent last compared them, even if it has been restored since. */
  'heal.dispute': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ clusterId: z.string().nullable() }),
  },
  'heal.status': { roles: ['coordinator'], params: z.strictObject({}), result: healStatusSchema },
  /** By rule, how many milliseconds each wait has needed an operator since the last planned work that mutes it. */
  'heal.durations': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.record(z.string().max(60), z.int().min(0)),
  },
  /**
   * Pauses automatic repairs for a limited time. A repair in progress still completes if it has already removed the old
   * member. The pause persists across agent restarts.
   */
  'heal.pause': { roles: ['coordinator'], params: healingPauseSchema, result: z.strictObject({}) },
  'heal.resume': {
    roles: ['coordinator'],
    params: z.strictObject({ by: z.string().min(1).max(200) }),
    result: z.strictObject({ wasPaused: z.boolean() }),
  },
  /** Lists the managed files that another program has rewritten or deleted in the last 24 hours. */
  'files.rewritten': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.object({ files: z.array(rewrittenFileSchema).max(100) }),
  },
  /** Returns this agent's reports on the outages and elections of the last `forMs`, from memory. */
  'outages.list': {
    roles: ['coordinator'],
    params: z.strictObject({ forMs: z.number().min(0) }),
    result: z.object({
      reports: z.array(outageReportSchema).max(outageReportsMax),
      /** The unreadable lines of that period in the event log. Omitted if there are none. */
      damagedLines: z.int().min(1).exactOptional(),
    }),
  },
  /** `outages.list` for another agent. `nowMs` is this agent's wall clock. */
  'peer.outages': {
    roles: ['peer'],
    params: z.strictObject({ forMs: z.number().min(0) }),
    result: z.object({ reports: z.array(outageReportSchema).max(outageReportsMax), nowMs: z.number() }),
  },
  /** Attributes the stops and elections of the next `forMs` to the command `what`, which interrupts members. */
  'outages.expect': {
    roles: ['coordinator'],
    params: z.strictObject({ what: z.string().min(1).max(300), forMs: z.int().min(0).max(60_000) }),
    result: z.strictObject({}),
  },
  /** Counts the failed TLS handshakes and logins of the last minutes in etcd's log. Takes at most a second. */
  'clients.rejected': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.object({ clients: z.array(rejectedClientSchema).max(rejectedClientsMax) }),
  },
  /** Returns events with a sequence number above `after`, oldest first. Pass 0 to start at the oldest retained event. */
  'events.read': {
    roles: ['coordinator'],
    params: z.strictObject({ after: z.int().min(0), limit: z.int().min(1).max(eventsPageMax) }),
    result: z.object({
      events: z.array(agentEventSchema).max(eventsPageMax),
      /** The highest sequence number, or 0 if there are no events. */
      newest: z.int().min(0),
    }),
  },
  /**
   * Removes a member whose host is permanently lost. The same safety checks apply as for automatic repairs. Call this
   * on a node that runs a healthy voting member. If `dryRun` is true, only runs the checks and reports the results.
   */
  'member.remove': {
    roles: ['coordinator'],
    params: z.strictObject({ memberId: hexIdSchema, dryRun: z.boolean(), by: z.string().min(1).max(200) }),
    result: z.strictObject({ guards: z.array(guardResultViewSchema).max(20), removed: z.boolean() }),
  },
  /**
   * Asks the agent to replace the local etcd member, even if the member is healthy. The same quorum guards apply as for
   * automatic repairs. Returns once the request is accepted, without waiting for the replacement.
   */
  'member.replace': {
    roles: ['coordinator'],
    params: z.strictObject({ dryRun: z.boolean(), by: z.string().min(1).max(200) }),
    result: z.strictObject({
      guards: z.array(guardResultViewSchema).max(20),
      steps: z.array(z.string()).max(20),
      accepted: z.boolean(),
    }),
  },
  /**
   * Reports the state of this node's etcd data and the last known raft positions of the other members. Read-only; does
   * not require quorum.
   */
  'disk.report': { roles: ['coordinator'], params: z.strictObject({}), result: diskReportSchema },
  /**
   * Tells the agent that the data directory is intentionally on a new, empty file system, for example because the disk
   * was replaced.
   */
  'disk.accept': {
    roles: ['coordinator'],
    params: z.strictObject({ by: z.string().min(1).max(200) }),
    result: z.strictObject({ fileSystem: z.string() }),
  },
});
