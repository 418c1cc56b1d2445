/**
 * The member spec is the desired configuration that the coordinator sends to an agent. The agent keeps the spec with
 * the highest generation and rejects older specs.
 */
import * as z from 'zod';
import { nameSchema } from '../../enrolment/identity.js';
import { healingPolicySchema } from '../member/healing.js';
import { hexIdSchema, pathSchema, portSchema, sha256Schema } from '../scalars.js';
import { maintenancePolicySchema } from './maintenance-policy.js';
import { operationSchema, previousClusterSchema, previousClustersMax } from './operation.js';
import { s3SettingsSchema } from './s3.js';
import { snapshotPolicySchema } from './snapshots.js';
import { webhookSettingsSchema } from './webhook.js';

const etcdUrl = z
  .string()
  .max(300)
  .regex(/^https?:\/\/(\[[0-9a-f:]+\]|[A-Za-z0-9.-]+):\d{1,5}$/, { error: 'https://host:port', abort: true })
  .refine(
    (url) => portSchema.safeParse(Number(url.slice(url.lastIndexOf(':') + 1))).success,
    'must have a port between 1 and 65535',
  );
const urls = z.array(etcdUrl).min(1).max(16);
const isHttps = (url: string) => url.startsWith('https:');

/** Additional etcd options, keyed by environment variable name, such as `ETCD_MAX_TXN_OPS`. */
export const etcdOptionsSchema = z
  .record(
    z.string().regex(/^ETCD_[A-Z][A-Z0-9_]{1,80}$/),
    z
      .string()
      .max(1_000)
      .regex(/^[ -~]*$/),
  )
  .refine((options) => Object.keys(options).length <= 50, 'must have at most 50 options');

/**
 * The etcd settings that all members share. Field names follow etcd's option names. Times are in milliseconds and sizes
 * in bytes.
 */
export const etcdTuningSchema = z.strictObject({
  heartbeatInterval: z.int().min(10).max(10_000),
  electionTimeout: z.int().min(50).max(50_000),
  quotaBackendBytes: z.int().min(0).optional(),
  autoCompactionMode: z.enum(['periodic', 'revision']).optional(),
  /** How much history to keep: a revision count (`1000`), a number of hours (`1`) or a Go duration (`1h30m`). */
  autoCompactionRetention: z
    .string()
    .regex(/^\d[0-9a-z.]{0,31}$/, 'must be a retention value such as 1000 or 1h30m')
    .optional(),
  snapshotCount: z.int().min(1).optional(),
  maxRequestBytes: z.int().min(1).optional(),
  /** Omitted if the certificate identifies the client. */
  clientCertificates: z.enum(['require', 'ignore']).optional(),
  options: etcdOptionsSchema.optional(),
});
export type EtcdTuning = z.infer<typeof etcdTuningSchema>;

/** One member's etcd settings. */
export const etcdSettingsSchema = z.strictObject({
  /**
   * The etcd version that the preflight checks found on all nodes, such as `3.4.23`. etcd.conf is generated for this
   * version.
   */
  version: z
    .string()
    .regex(/^\d{1,4}\.\d{1,4}\.\d{1,4}([-+][A-Za-z0-9.+~-]{1,40})?$/, 'must be a version such as 3.4.23'),
  dataDir: pathSchema,
  /** The directory in which the agent creates this member's WAL directory. */
  walDir: pathSchema.optional(),
  listenPeerURLs: urls,
  /** Agents and the coordinator never connect over http, so every member has an https listener. */
  listenClientURLs: urls.refine((all) => all.some(isHttps), 'must include an https URL'),
  initialAdvertisePeerURLs: urls,
  advertiseClientURLs: urls,
  ...etcdTuningSchema.shape,
});

export const memberSpecSchema = z.strictObject({
  /** The spec's version number, which the coordinator increments with every change. */
  generation: z.int().min(1),
  node: nameSchema,
  cluster: z.strictObject({
    name: nameSchema,
    /** A unique ID for the bootstrap that created this cluster. `--reset` generates a new one. */
    bootstrapId: z.uuid(),
    /** etcd's initial cluster token, generated randomly for each bootstrap. */
    token: z.string().regex(/^[A-Za-z0-9._-]{8,128}$/),
    /** The cluster ID, derived from the initial cluster token and the peer URLs. */
    clusterId: hexIdSchema,
    /**
     * The IDs that this cluster had before each restore, newest first. A restore or undo may quarantine a data
     * directory only if it matches one of these IDs.
     */
    previous: z.array(previousClusterSchema).min(1).max(previousClustersMax).optional(),
  }),
  /** This node's member ID, derived from the node's peer URLs and the cluster token. */
  memberId: hexIdSchema,
  etcd: etcdSettingsSchema,
  initialCluster: z
    .array(z.strictObject({ name: nameSchema, memberId: hexIdSchema, peerURLs: urls }))
    .min(1)
    .max(9),
  /**
   * Each agent's address and the fingerprint of the certificate issued when it last enrolled. Certificates from earlier
   * enrolments are rejected.
   */
  agents: z
    .array(
      z.strictObject({
        name: nameSchema,
        address: z.string().min(1).max(255),
        port: portSchema,
        certificateSha256: sha256Schema,
        /**
         * SHA-256 of the agent's public key. It identifies the agent across renewals, which change the certificate but
         * not the key. Omitted until the first renewal.
         */
        publicKeySha256: sha256Schema.optional(),
        /** The https client URLs of this agent's etcd member. The member does not necessarily advertise them. */
        clientURLs: urls.refine((all) => all.every(isHttps), 'must use https'),
      }),
    )
    .min(1)
    .max(9),
  /** Controls how the agent responds automatically when its etcd fails. */
  healing: healingPolicySchema.prefault({}),
  /** The snapshot schedule. If omitted, scheduled snapshots are disabled. */
  snapshots: snapshotPolicySchema.optional(),
  /** Where scheduled snapshots are uploaded. If omitted, the agent deletes its S3 credentials. */
  s3: s3SettingsSchema.optional(),
  /** Automatic compaction and defragmentation. If omitted, both are disabled. */
  maintenance: maintenancePolicySchema.optional(),
  /** If omitted, the agent sends no messages and deletes the webhook's URL. */
  webhook: webhookSettingsSchema.optional(),
  /** Nodes that an operator deliberately removed. They never rejoin automatically. */
  unwanted: z.array(nameSchema).max(9).default([]),
  /** The ID of the member that this node replaces. Set only if the host was reinstalled and lost its data. */
  replaces: hexIdSchema.optional(),
  /**
   * The restore or undo operation in progress. While this field is set, the agent runs only the steps of that
   * operation. A newer spec clears the field.
   */
  hold: operationSchema.optional(),
});
export type MemberSpec = z.infer<typeof memberSpecSchema>;
