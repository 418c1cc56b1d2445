/**
 * The host state that an agent reports, as timestamped JSON. If a value could not be determined, its field contains the
 * reason instead.
 */
import * as z from 'zod';
import { nameSchema } from '../../enrolment/identity.js';
import { hexIdSchema, instantSchema, sha256Schema } from '../scalars.js';
import { waitReasonSchema } from './healing.js';

/**
 * The state of the etcd service. If `kind` is `inactive`, `detail` holds systemd's `Result` property. Otherwise it is
 * human-readable text.
 */
export const serviceStateSchema = z.strictObject({
  kind: z.enum([
    'missing',
    'masked',
    'active',
    'activating',
    'deactivating',
    'restarting',
    'inactive',
    'failed',
    'conditionFailed',
    'unknown',
  ]),
  pid: z.int().optional(),
  detail: z.string().max(500).optional(),
});
export type ServiceStateView = z.infer<typeof serviceStateSchema>;

/**
 * Classifies the data directory. It is `ours` in either of these cases:
 * - the cluster ID and member ID in its WAL match the spec;
 * - it has no WAL, and the agent set it up (by creating it, or by taking over an empty directory during bootstrap).
 * Any other non-empty directory is `foreign`.
 */
export const dataDirSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('missing') }),
  z.strictObject({ kind: z.literal('empty') }),
  z.strictObject({
    kind: z.literal('ours'),
    bootstrapId: z.uuid().optional(),
    wal: z.discriminatedUnion('kind', [
      z.strictObject({ kind: z.literal('none') }),
      z.strictObject({ kind: z.literal('present'), clusterId: hexIdSchema, memberId: hexIdSchema }),
      z.strictObject({ kind: z.literal('unreadable'), why: z.string() }),
    ]),
  }),
  z.strictObject({ kind: z.literal('foreign'), why: z.string(), clusterId: hexIdSchema.optional() }),
  z.strictObject({ kind: z.literal('unknown'), why: z.string() }),
]);
export type DataDirView = z.infer<typeof dataDirSchema>;

const etcdStatusViewSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('notAsked'), why: z.string() }),
  z.strictObject({ kind: z.literal('unreachable'), why: z.string() }),
  z.strictObject({
    kind: z.literal('answering'),
    version: z.string(),
    memberId: hexIdSchema,
    clusterId: hexIdSchema,
    leader: z.union([hexIdSchema, z.literal('none')]),
    /** Whether a linearizable read on this member succeeded. */
    healthy: z.boolean(),
    raftIndex: z.string(),
    raftTerm: z.string(),
    dbSize: z.number(),
  }),
]);
export type EtcdStatusView = z.infer<typeof etcdStatusViewSchema>;

export const specViewSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('none') }),
  z.strictObject({
    kind: z.literal('present'),
    generation: z.int(),
    bootstrapId: z.uuid(),
    clusterId: hexIdSchema,
    memberId: hexIdSchema,
  }),
]);

const certificateViewSchema = z.strictObject({
  name: z.string(),
  sha256: sha256Schema,
  /** SHA-256 of the next CA certificate in the chain, if any. */
  follower: sha256Schema.optional(),
  notBefore: instantSchema,
  notAfter: instantSchema,
});

/**
 * Whether the files in /etc/etcd match the agent's stored copies. The agent rewrites `damaged` files automatically.
 * `lost` means that the stored key or certificate is itself missing or mismatched; only a bootstrap can reissue it.
 */
const configFilesViewSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('intact') }),
  z.strictObject({ kind: z.literal('damaged'), which: z.array(z.string()) }),
  z.strictObject({ kind: z.literal('lost'), why: z.string() }),
  z.strictObject({ kind: z.literal('unknown'), why: z.string() }),
]);
export type ConfigFilesView = z.infer<typeof configFilesViewSchema>;

/**
 * Changes to the settings, trusted CAs or binary that will not take effect until etcd restarts. Settings are listed by
 * environment variable name. This object is omitted if etcd is not running or its startup configuration was not
 * recorded.
 */
const pendingRestartSchema = z.strictObject({
  settings: z.array(z.string().max(100)).max(200),
  trust: z.boolean(),
  program: z.boolean(),
  /** The etcd version that will run after the restart. */
  etcd: z.string().max(100).optional(),
});
export type PendingRestart = z.infer<typeof pendingRestartSchema>;

export const nodeObservationSchema = z.strictObject({
  node: nameSchema,
  observedAt: instantSchema,
  agent: z.strictObject({ version: z.string(), pid: z.int(), startedAt: instantSchema, rssBytes: z.int() }),
  host: z.strictObject({
    hostname: z.string(),
    os: z.string(),
    kernel: z.string(),
    arch: z.string(),
    cpus: z.int(),
    memoryBytes: z.number(),
    bootId: z.string(),
  }),
  spec: specViewSchema,
  service: serviceStateSchema,
  dataDir: dataDirSchema,
  certificates: z.array(certificateViewSchema),
  files: configFilesViewSchema,
  /** The state of `etcd.conf`, including its current `initialClusterState`. */
  conf: z.discriminatedUnion('kind', [
    z.strictObject({ kind: z.literal('missing') }),
    z.strictObject({ kind: z.literal('present'), initialClusterState: z.string() }),
    z.strictObject({ kind: z.literal('unreadable'), why: z.string() }),
  ]),
  etcd: etcdStatusViewSchema,
  pendingRestart: pendingRestartSchema.optional(),
  /** The self-healing rules that cannot act yet, and what is blocking each one. */
  waiting: z.array(waitReasonSchema),
});
export type NodeObservation = z.infer<typeof nodeObservationSchema>;
