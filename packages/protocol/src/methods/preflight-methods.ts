/** RPC methods for the checks that precede a change. */
import * as z from 'zod';
import { defineMethods } from '../rpc/method-table.js';
import { etcdBinarySelectorSchema } from '../schemas/host/etcd-install.js';
import { hostSecurityFactsSchema, hostSecurityQuerySchema } from '../schemas/host/host-security.js';
import {
  dnsReportSchema,
  preflightBeginSchema,
  preflightFactsSchema,
  probeNonceSchema,
  probeResultSchema,
  probeTargetSchema,
  walDirectoriesSchema,
  walFactsSchema,
} from '../schemas/host/preflight.js';
import {
  hostCheckResultSchema,
  rehearsalResultSchema,
  rehearsedSettingsSchema,
} from '../schemas/spec/rehearsal.js';

export const preflightMethods = defineMethods({
  /**
   * Returns host facts and opens temporary listeners on etcd's client and peer ports. The listeners stay open until the
   * coordinator calls `preflight.end` or disconnects.
   */
  'preflight.begin': { roles: ['coordinator'], params: preflightBeginSchema, result: preflightFactsSchema },
  'preflight.probe': {
    roles: ['coordinator'],
    params: z.strictObject({ nonce: probeNonceSchema, targets: z.array(probeTargetSchema).max(64) }),
    result: z.strictObject({ results: z.array(probeResultSchema).max(64) }),
  },
  /** Resolves DNS names on this host. */
  'dns.resolve': {
    roles: ['coordinator'],
    params: z.strictObject({ names: z.array(z.string().regex(/^[a-z0-9.-]{1,253}$/)).max(64) }),
    result: dnsReportSchema,
  },
  /** Checks a proposed `walDir`. Leaves nothing on the disk. */
  'preflight.wal': {
    roles: ['coordinator'],
    params: walDirectoriesSchema,
    result: walFactsSchema,
  },
  /** Inspects SELinux, fapolicyd, firewalld and FIPS mode. Changes nothing. */
  'preflight.security': {
    roles: ['coordinator'],
    params: hostSecurityQuerySchema,
    result: hostSecurityFactsSchema,
  },
  /**
   * Validates the configuration that the agent would load at its next start. `changed` lists the settings whose valid
   * value differs from the running one.
   */
  'preflight.config': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ problems: z.array(z.string()), changed: z.array(z.string()) }),
  },
  'preflight.end': { roles: ['coordinator'], params: z.strictObject({}), result: z.strictObject({}) },
  /**
   * Checks whether the proposed etcd settings would work on this host. Also opens listeners on any new addresses so
   * that peers can test connectivity. `preflight.end` closes the listeners.
   */
  'rehearsal.checkHost': {
    roles: ['coordinator'],
    params: z.strictObject({ settings: rehearsedSettingsSchema, nonce: probeNonceSchema }),
    result: hostCheckResultSchema,
  },
  /** Tests the settings by starting a temporary etcd with them. `program` defaults to the installed etcd. */
  'rehearsal.run': {
    roles: ['coordinator'],
    params: z.strictObject({
      settings: rehearsedSettingsSchema,
      program: etcdBinarySelectorSchema.optional(),
    }),
    result: rehearsalResultSchema,
  },
});
