/** Input and result types for preflight checks. */
import type { DnsReport, HostSecurityFacts, PreflightFacts, ProbeResult } from '@etcd-agent/protocol';
import type { NodeAddress } from '../../store/topology/node-addresses.js';

/** The names of the preflight checks. Each is documented in docs/guides/troubleshooting.md. */
export const preflightCheckNames = [
  'agent',
  'agent-config',
  'dependents',
  'clock',
  'etcd',
  'etcd-version',
  'etcd-leases',
  'etcd-install',
  'etcd-options',
  'unit',
  'account',
  'environment',
  'dns',
  'address',
  'source-address',
  'port-client',
  'port-peer',
  'plaintext',
  'reach-agent',
  'reach-client',
  'reach-peer',
  'data-dir',
  'disk-free',
  'disk-budget',
  'disk-fsync',
  'wal-dir',
  'wal-fsync',
  'memory',
  'selinux',
  'fapolicyd',
  'firewalld',
  'fips',
  'snapshots',
  'healing',
  'access',
  'ciphers',
  'patroni',
  'certificates',
] as const;
export type PreflightCheckName = (typeof preflightCheckNames)[number];

/** The result of one check on one node. */
export interface PreflightFinding {
  readonly node: string;
  readonly check: PreflightCheckName;
  readonly result: 'ok' | 'warn' | 'fail';
  readonly message: string;
  /** The suggested fix. */
  readonly next?: string;
}

export interface PreflightReport {
  readonly nodeAddress: NodeAddress;
  readonly facts: PreflightFacts;
  readonly probes: readonly ProbeResult[];
  /** From the topology. */
  readonly quotaBackendBytes?: number | undefined;
  /** Set if any node uses a DNS name as its address. */
  readonly dns?: { readonly report: DnsReport } | undefined;
  readonly clock: { readonly offsetMs: number; readonly uncertainMs: number };
  readonly security: HostSecurityFacts;
  /** Errors from validating `etcd.options` against the installed etcd binary. */
  readonly optionProblems?: readonly string[];
  /** The results of the `walDir` checks, if the node has a `walDir`. */
  readonly wal?: readonly PreflightFinding[];
}

/** Values saved by an earlier bootstrap run. When bootstrap is rerun, the nodes are checked against these values. */
export interface PreflightExpectation {
  readonly bootstrapId: string;
  /** The oldest etcd version on any member, as of the last check. */
  readonly etcdVersion: string;
  /** The time at which all members became healthy. Undefined if the bootstrap has not finished. */
  readonly completedAt?: string | undefined;
  /** An unfinished restore or recovery, with the command that resumes it. */
  readonly underWay?: { readonly command: string } | undefined;
  /** The nodes that are waiting to join. */
  readonly replaces?: readonly { readonly node: string }[];
  /** The cluster's incarnations before each restore. */
  readonly previous?: readonly { readonly bootstrapId: string }[] | undefined;
}

export function preflightFinding(
  nodeAddress: Pick<NodeAddress, 'name'>,
  check: PreflightCheckName,
  result: PreflightFinding['result'],
  message: string,
  advice: { readonly next?: string | undefined } = {},
): PreflightFinding {
  return {
    node: nodeAddress.name,
    check,
    result,
    message,
    ...(advice.next === undefined || result === 'ok' ? {} : { next: advice.next }),
  };
}
