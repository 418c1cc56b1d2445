/** Facts about a host's SELinux, fapolicyd, firewalld and FIPS mode. A component that is not active is omitted. */
import * as z from 'zod';
import { pathSchema, portSchema } from '../scalars.js';

const hostSchema = z.string().min(1).max(255);
const listenerSchema = z.enum(['agent', 'client', 'peer']);

export const hostSecurityQuerySchema = z.strictObject({
  dataDir: pathSchema,
  walDir: pathSchema.optional(),
  /**
   * Whether the topology installs etcd from a file.
   * For 0.6.0: its coordinator omits this field in its first query. Afterward, require it.
   */
  uploadsEtcd: z.boolean().optional(),
  /** The node's ports, each with the addresses of the other nodes that connect to it. */
  listeners: z
    .array(
      z.strictObject({
        door: listenerSchema,
        host: hostSchema,
        port: portSchema,
        sources: z.array(hostSchema).max(64),
      }),
    )
    .max(8),
});
export type HostSecurityQuery = z.infer<typeof hostSecurityQuerySchema>;

/** The SELinux type of one file or directory that etcd needs. */
const labelSchema = z.strictObject({
  role: z.enum(['program', 'data', 'config']),
  /** The path with symlinks resolved. */
  path: z.string(),
  /** The current type, or null if the path does not exist. */
  actual: z.string().nullable(),
  /** The type that a relabel would assign, or null if the policy assigns none. */
  byPolicy: z.string().nullable(),
  /** Set if the policy's type does not work for etcd: the type that a file context rule must assign. */
  needed: z.string().optional(),
});
export type SelinuxLabel = z.infer<typeof labelSchema>;

const selinuxSchema = z.strictObject({
  mode: z.enum(['enforcing', 'permissive']),
  labels: z.array(labelSchema),
  /** Booleans that prevent Node.js from running, each with the value that it needs. */
  booleans: z.array(z.strictObject({ name: z.string(), needed: z.boolean() })),
  hasSemanage: z.boolean(),
  /** The domain of the running etcd. */
  domain: z.string().optional(),
});
export type SelinuxFacts = z.infer<typeof selinuxSchema>;

const firewallPortSchema = z.strictObject({
  door: listenerSchema,
  port: portSchema,
  zone: z.string(),
  /** `runtimeOnly`: the port is open now, but closes at the next reload or reboot. */
  state: z.enum(['open', 'runtimeOnly', 'closed']),
});
export type FirewallPort = z.infer<typeof firewallPortSchema>;

export const hostSecurityFactsSchema = z.strictObject({
  selinux: selinuxSchema.optional(),
  fapolicyd: z
    .strictObject({
      permissive: z.boolean(),
      /** The etcd binaries that no package, trust file or directory rule covers, except those in `blockedDirectory`. */
      untrusted: z.array(z.string()),
      /** The directory for uploaded binaries, if it is needed and no rule allows it. */
      blockedDirectory: z.string().optional(),
    })
    .optional(),
  /** One entry for each port and each zone that its traffic passes through. */
  firewalld: z.strictObject({ ports: z.array(firewallPortSchema) }).optional(),
  /** Present if the kernel is in FIPS mode. `agent` is true if the agent's Node.js is too. */
  fips: z.strictObject({ agent: z.boolean() }).optional(),
  /** The components that could not be inspected. */
  errors: z.array(
    z.strictObject({ of: z.enum(['selinux', 'fapolicyd', 'firewalld', 'fips']), why: z.string() }),
  ),
});
export type HostSecurityFacts = z.infer<typeof hostSecurityFactsSchema>;
