/**
 * Host facts and DNS lookups collected before a bootstrap. The agent only reports them; the coordinator evaluates them.
 */
import * as z from 'zod';
import { nameSchema } from '../../enrolment/identity.js';
import { dataDirSchema, serviceStateSchema } from '../member/node-observation.js';
import { instantSchema, pathSchema, portSchema } from '../scalars.js';

const endpointSchema = z.strictObject({ host: z.string().min(1).max(255), port: portSchema });
export type EndpointAddress = z.infer<typeof endpointSchema>;

/**
 * The state of a port that etcd needs. `ownEtcd` means that the etcd managed by this agent is using the port, or
 * will when it starts.
 */
const portStateSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('listening') }),
  z.strictObject({ kind: z.literal('ownEtcd') }),
  z.strictObject({ kind: z.literal('inUse') }),
  z.strictObject({ kind: z.literal('notLocal') }),
  z.strictObject({ kind: z.literal('failed'), why: z.string() }),
]);
export type PortState = z.infer<typeof portStateSchema>;

/** The etcd binary that the agent would start. */
export const etcdBinaryStateSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('found'), path: z.string(), version: z.string() }),
  z.strictObject({ kind: z.literal('missing'), path: z.string() }),
  z.strictObject({ kind: z.literal('broken'), path: z.string(), why: z.string() }),
]);
export type EtcdBinaryState = z.infer<typeof etcdBinaryStateSchema>;

export const preflightFactsSchema = z.strictObject({
  now: instantSchema,
  etcd: etcdBinaryStateSchema,
  service: z.strictObject({
    manager: z.enum(['systemd', 'process']),
    state: serviceStateSchema,
    /**
     * How the existing systemd unit configures etcd. This determines whether our drop-in can override that
     * configuration without conflicts.
     */
    unit: z.strictObject({
      style: z.enum(['none', 'environment', 'flags', 'configFile', 'ours', 'unknown']),
      detail: z.string(),
    }),
  }),
  /** Environment variables that are set on this host but will not affect etcd. */
  environment: z.strictObject({
    /**
     * Names of the proxy variables set on this host. They have no effect, because etcd and the agent always connect
     * directly.
     */
    proxies: z.array(z.string()).max(64),
    /** Settings in the operator's drop-ins that are overridden by etcd.conf or the agent's drop-in. */
    overridden: z.array(z.strictObject({ name: z.string(), file: z.string() })).max(256),
  }),
  addresses: z.array(z.string()).max(256),
  dataDir: dataDirSchema,
  disk: z.discriminatedUnion('kind', [
    z.strictObject({
      kind: z.literal('measured'),
      freeBytes: z.number(),
      fsyncMsMedian: z.number(),
      fsyncMsMax: z.number(),
    }),
    z.strictObject({
      kind: z.literal('failed'),
      why: z.string(),
      /** A suggested fix, if the agent has one. */
      next: z.string().optional(),
    }),
  ]),
  /** The host's memory and swap usage. */
  memory: z.strictObject({ totalBytes: z.number(), availableBytes: z.number(), swapUsedBytes: z.number() }),
  account: z.discriminatedUnion('kind', [
    z.strictObject({
      kind: z.literal('present'),
      name: z.string(),
      uid: z.int(),
      gid: z.int(),
      /**
       * The directory, if any, whose permissions keep the etcd user from accessing etcd's data, configuration or
       * binary.
       */
      closed: z.string().optional(),
    }),
    z.strictObject({ kind: z.literal('missing'), name: z.string() }),
    z.strictObject({ kind: z.literal('notUsed') }),
  ]),
  ports: z.strictObject({ client: portStateSchema, peer: portStateSchema }),
  /**
   * Whether the agent can take scheduled snapshots and run test restores. Present only if the coordinator requested
   * this check.
   */
  snapshots: z
    .discriminatedUnion('kind', [
      z.strictObject({ kind: z.literal('ready'), dir: z.string() }),
      z.strictObject({ kind: z.literal('lacking'), why: z.string(), next: z.string().optional() }),
    ])
    .optional(),
});
export type PreflightFacts = z.infer<typeof preflightFactsSchema>;

export const walDirectoriesSchema = z.strictObject({ dataDir: pathSchema, walDir: pathSchema });

export const walFactsSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('unmounted'), why: z.string() }),
  z.strictObject({ kind: z.literal('foreign'), why: z.string() }),
  /** The etcd user cannot enter `path`, which is `walDir` or one of its parents. */
  z.strictObject({ kind: z.literal('closed'), path: z.string() }),
  z.strictObject({ kind: z.literal('usable'), disk: preflightFactsSchema.shape.disk }),
]);

/** Temporary listeners include this nonce in their responses, so that a probe can confirm it reached the right listener. */
export const probeNonceSchema = z
  .string()
  .regex(/^[0-9a-f]{32}$/, 'must be a nonce of 32 lower-case hex digits');

export const preflightBeginSchema = z.strictObject({
  dataDir: pathSchema,
  client: endpointSchema,
  peer: endpointSchema,
  nonce: probeNonceSchema,
  /** For 0.6.0: its coordinator sends this flag, and its agent binds the member's ports without it. Afterward, delete it. */
  sparesMemberPorts: z.literal(true).optional(),
  /** Set if the topology enables scheduled snapshots. */
  snapshots: z.strictObject({ dir: pathSchema.optional() }).optional(),
});

export const probeTargetSchema = z.strictObject({
  node: nameSchema,
  door: z.enum(['agent', 'client', 'peer']),
  endpoint: endpointSchema,
});
export type ProbeTarget = z.infer<typeof probeTargetSchema>;

const probeOutcomeSchema = z.discriminatedUnion('kind', [
  /** `sourceAddress` is our address as the temporary listener saw it, or our local address if etcd has the port. */
  z.strictObject({ kind: z.literal('reached'), sourceAddress: z.string() }),
  z.strictObject({ kind: z.literal('failed'), why: z.string() }),
]);
export const probeResultSchema = z.strictObject({
  target: probeTargetSchema,
  outcome: probeOutcomeSchema,
  ms: z.number(),
});
export type ProbeResult = z.infer<typeof probeResultSchema>;

const dnsLookupResultSchema = z.strictObject({
  name: z.string(),
  /** Sorted IP addresses. Empty if the lookup failed. */
  addresses: z.array(z.string()),
  /** Why the lookup failed. */
  error: z.string().optional(),
});
export type DnsLookupResult = z.infer<typeof dnsLookupResultSchema>;

export const dnsReportSchema = z.strictObject({
  lookups: z.array(dnsLookupResultSchema),
  /** The IP addresses of the host that performed the lookups. */
  local: z.array(z.string()),
});
export type DnsReport = z.infer<typeof dnsReportSchema>;

/** Whether a host with the `local` addresses owns `address`. Linux assigns all of 127.0.0.0/8 to the loopback interface. */
export function isLocalAddress(address: string, local: readonly string[]): boolean {
  return address.startsWith('127.') || address === '::1' || local.includes(address);
}
