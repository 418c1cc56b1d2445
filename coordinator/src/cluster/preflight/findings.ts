/** What a preflight is judged from, and what it comes to. */
import type { PreflightFacts, ProbeResult } from '@etcd-agent/protocol';
import type { NodeAddress } from '../../store/topology/node-addresses.js';

/** What is looked at. docs/troubleshooting.md explains each. */
export const checks = [
  'agent',
  'clock',
  'etcd',
  'etcd-version',
  'etcd-install',
  'etcd-options',
  'unit',
  'account',
  'environment',
  'address',
  'source-address',
  'port-client',
  'port-peer',
  'reach-agent',
  'reach-client',
  'reach-peer',
  'data-dir',
  'disk-free',
  'disk-fsync',
  'memory',
  'snapshots',
  'healing',
  'access',
  'keys',
  'certificates',
] as const;
export type Check = (typeof checks)[number];

/** One line of a preflight: what was looked at on which node, and how it is. */
export interface Finding {
  readonly node: string;
  readonly check: Check;
  readonly result: 'ok' | 'warn' | 'fail';
  readonly message: string;
  /** What to do about it. */
  readonly next?: string;
}

export interface NodeReport {
  readonly nodeAddress: NodeAddress;
  readonly facts: PreflightFacts;
  readonly probes: readonly ProbeResult[];
  readonly clock: { readonly offsetMs: number; readonly uncertainMs: number };
  /** What the etcd that is there says against etcd.options. */
  readonly optionProblems?: readonly string[];
}

/** What a resume expects; undefined before the first record. */
export interface Expectation {
  readonly bootstrapId: string;
  /** The oldest etcd that any member was known to run. */
  readonly etcdVersion: string;
  /** When its members were all healthy; undefined: it has not ended. */
  readonly completedAt?: string | undefined;
}

export function finding(
  nodeAddress: Pick<NodeAddress, 'name'>,
  check: Check,
  result: Finding['result'],
  message: string,
  advice: { readonly next?: string | undefined } = {},
): Finding {
  return {
    node: nodeAddress.name,
    check,
    result,
    message,
    ...(advice.next === undefined || result === 'ok' ? {} : { next: advice.next }),
  };
}
