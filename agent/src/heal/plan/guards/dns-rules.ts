/**
 * Suspends restarts and repairs while the cluster's DNS names are unusable. A DNS failure makes a healthy member look
 * unreachable, and a member that starts during the failure cannot connect to its peers.
 */
import { type DnsLookupResult, isLocalAddress } from '@etcd-agent/protocol';
import type { ObservedState } from '../observed-state.js';
import { type GuardResult, type HealOutcome, noAction, reportOutcome } from '../step.js';

export type NodeDnsLookup = DnsLookupResult & { readonly node: string };

export interface DnsFacts {
  /** Why the names are unusable, or undefined if they work. */
  readonly problem: string | undefined;
  /** Whether one of this node's names resolves only to other hosts. */
  readonly pointsElsewhere: boolean;
}

/**
 * Evaluates the names of this node and of the running peers.
 * @param local the IP addresses of this host
 */
export function dnsFacts(
  lookups: readonly NodeDnsLookup[],
  self: string,
  local: readonly string[],
): DnsFacts {
  const foreign = lookups.find(
    ({ node, addresses, error }) =>
      node === self && error === undefined && !addresses.some((each) => isLocalAddress(each, local)),
  );
  if (foreign !== undefined)
    return {
      problem: `${foreign.name} resolves to ${foreign.addresses.join(', ')}, which is not an address of this host`,
      pointsElsewhere: true,
    };
  const failed = lookups.find(({ error }) => error !== undefined);
  return { problem: failed && `cannot resolve ${failed.name}: ${failed.error}`, pointsElsewhere: false };
}

export function dnsFailureRule({ localNode }: ObservedState): HealOutcome {
  return localNode.dnsProblem === undefined ? noAction : reportOutcome('dnsFailure', localNode.dnsProblem);
}

/** Returns a failed guard during a DNS failure, and no guard otherwise. */
export function guardDns({ localNode }: Pick<ObservedState, 'localNode'>): readonly GuardResult[] {
  return localNode.dnsProblem === undefined
    ? []
    : [{ guard: 'dns', ok: false, reason: localNode.dnsProblem }];
}
