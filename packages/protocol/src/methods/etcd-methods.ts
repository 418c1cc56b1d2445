/** RPC methods for controlling the local etcd. */
import * as z from 'zod';
import { defineMethods } from '../rpc/method-table.js';
import { etcdBinarySelectorSchema } from '../schemas/host/etcd-install.js';
import { plaintextConnectionsSchema } from '../schemas/host/plaintext.js';
import { reportedMemberSchema } from '../schemas/member/disk-report.js';
import { guardResultViewSchema } from '../schemas/member/healing.js';
import { dataDirSchema } from '../schemas/member/node-observation.js';
import { etcdOptionsSchema } from '../schemas/spec/member-spec.js';

/**
 * Maximum grace period that `defrag.announce` accepts. This is long enough to defragment an 8 GB database on a slow
 * disk.
 */
const announceMsMax = 2 * 60 * 60 * 1_000;

export const etcdMethods = defineMethods({
  /**
   * Starts etcd with the current spec. If the data directory is empty, etcd is allowed to start as the new member
   * identified by the spec's `memberId`. Returns once the service manager accepts the request, without waiting for etcd
   * to become ready.
   */
  'etcd.start': {
    roles: ['coordinator'],
    params: z.strictObject({ bootstrapId: z.uuid() }),
    result: z.strictObject({ started: z.boolean() }),
  },
  /**
   * Restarts etcd with its existing data, to apply settings that are read only at startup. The same safety checks apply
   * as for automatic repairs: the other voters must keep quorum, this member must not be the leader, no other change
   * may be in progress, and the spec generation must match. Returns once the service manager accepts the start request.
   */
  'etcd.restart': {
    roles: ['coordinator'],
    params: z.strictObject({
      generation: z.int().min(1),
      by: z.string().min(1).max(200),
      /**
       * If true, the operator has accepted the downtime that a restart causes in a cluster with fewer than three
       * members or in any cluster during a NOSPACE alarm.
       */
      stopsService: z.literal(true).optional(),
      /**
       * The etcd binary to switch to. It comes from the distribution's package or from a release uploaded in advance
       * with `forLater`. If this field is set, even an unresponsive member is restarted, because a different binary may
       * fix the problem.
       */
      program: etcdBinarySelectorSchema.optional(),
      /** If true, reboot the host instead of restarting only etcd. */
      host: z.literal(true).optional(),
      /**
       * If true, the restart is an attempt to recover a member that is not serving requests, so quorum is not required.
       * Ignored if the member is healthy.
       */
      repair: z.literal(true).optional(),
    }),
    result: z.strictObject({ guards: z.array(guardResultViewSchema).max(20), restarted: z.boolean() }),
  },
  /**
   * Reports the status of the latest change to etcd's settings or binary:
   * - `none`: nothing is pending, because a successful write confirmed the change;
   * - `pending`: the change is still being verified;
   * - `rolledBack`: the change was rolled back.
   */
  'etcd.trial': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ state: z.enum(['none', 'pending', 'rolledBack']), why: z.string().max(500) }),
  },
  /** Returns the host-local information needed for the pre-upgrade checks. */
  'etcd.upgradeFacts': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({
      /** Free space on the data directory's file system. */
      freeBytes: z.number().min(0),
      /** For 0.6.0: its coordinator requires this field, which is always null. Afterward, delete it. */
      memberChangesInLog: z.int().min(0).nullable(),
      /**
       * `v2Keys` counts the v2 keys in the latest raft snapshot. `v2Requests` counts the v2 requests in the WAL after
       * that snapshot. A count is null if the data cannot be read.
       */
      v2Keys: z.int().min(0).nullable(),
      v2Requests: z.int().min(0).nullable(),
    }),
  },
  /** Reads the member list from this member's database. etcd 3.6 uses this list at startup. */
  'etcd.storedMembers': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ members: z.array(reportedMemberSchema.omit({ name: true })).max(100) }),
  },
  /** Lists the connections to all of the member's client listeners. */
  'etcd.connections': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: plaintextConnectionsSchema,
  },
  /** Lists the connections to the member's http client listeners. */
  'etcd.plaintextConnections': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: plaintextConnectionsSchema,
  },
  /**
   * Checks whether etcd accepts these options and values, without starting a member. `program` selects the binary and
   * defaults to the installed etcd.
   */
  'etcd.tryOptions': {
    roles: ['coordinator'],
    params: z.strictObject({ options: etcdOptionsSchema, program: etcdBinarySelectorSchema.optional() }),
    result: z.strictObject({ problems: z.array(z.string().max(500)).max(50) }),
  },
  /**
   * Notifies the agent that a defragmentation is starting, so that it tolerates an unresponsive etcd for `forMs`. Call
   * again with `forMs: 0` when the defragmentation finishes. The grace period is lost if the agent restarts. Returns
   * the free space on the data directory's disk.
   */
  'defrag.announce': {
    roles: ['coordinator'],
    params: z.strictObject({ forMs: z.int().min(0).max(announceMsMax), by: z.string().min(1).max(200) }),
    result: z.strictObject({ freeBytes: z.number().min(0) }),
  },
  /**
   * Stops etcd, defragments its database, starts it and returns once it has caught up. If the agent declines, nothing has
   * changed; `isTransient` means that the reason is the state of the cluster. `dryRun` checks only the host.
   */
  'defrag.offline': {
    roles: ['coordinator'],
    params: z.strictObject({ by: z.string().min(1).max(200), dryRun: z.boolean() }),
    result: z.discriminatedUnion('kind', [
      z.strictObject({ kind: z.literal('possible') }),
      z.strictObject({ kind: z.literal('declined'), why: z.string().max(2_000), isTransient: z.boolean() }),
      z.strictObject({ kind: z.literal('done'), afterBytes: z.number().min(0) }),
    ]),
  },
  /**
   * Postpones automatic maintenance for `forMs` while an operator's command runs. Calling again with the same `id`
   * renews the hold, or ends it if `forMs` is 0. Reports whether the agent is already defragmenting its member.
   */
  'maintenance.hold': {
    roles: ['coordinator'],
    params: z.strictObject({
      id: z.uuid(),
      forMs: z.int().min(0).max(announceMsMax),
      what: z.string().min(1).max(300),
    }),
    result: z.strictObject({ defragmenting: z.boolean() }),
  },
  /**
   * Interrupts routine tests and comparisons, and postpones them and scheduled snapshots for `forMs`. Each call replaces
   * the previous one, so 0 resumes them.
   */
  'routine.postpone': {
    roles: ['coordinator'],
    params: z.strictObject({ forMs: z.int().min(0).max(announceMsMax) }),
    result: z.strictObject({}),
  },
  /**
   * Stops etcd and quarantines the data directory. Fails unless the data was created by the bootstrap identified by
   * `bootstrapId`.
   */
  'etcd.quarantine': {
    roles: ['coordinator'],
    params: z.strictObject({ bootstrapId: z.uuid() }),
    result: z.strictObject({ movedTo: z.string().nullable(), dataDir: dataDirSchema }),
  },
});
