/** Pure functions that check whether the DNS names used as node addresses resolve correctly on every host. */
import { type DnsReport, isLocalAddress } from '@etcd-agent/protocol';
import type { Remedy } from '../../base/failure.js';
import { canonicalAddress, isDnsName, isLoopback } from '../../store/topology/addresses.js';
import { dnsNamesOf, type NodeAddress } from '../../store/topology/node-addresses.js';

export interface HostDnsLookups {
  readonly nodeAddress: NodeAddress;
  readonly report: DnsReport;
}

export interface DnsProblem {
  /** The node on which the problem was seen. */
  readonly node: string;
  readonly name: string;
  readonly kind: 'unresolved' | 'loopback' | 'differs' | 'notLocal';
  readonly message: string;
  readonly next: string;
}

/** Returns at most one problem for each combination of host and name. */
export function dnsProblems(hosts: readonly HostDnsLookups[]): DnsProblem[] {
  // Loopback is correct only for a test cluster whose nodes all run on one machine.
  const isOneMachine =
    hosts.length > 1 &&
    hosts.every(({ nodeAddress: { address }, report }) =>
      resolvedAddresses(address, report).every(isLoopback),
    ) &&
    new Set(hosts.map(({ report }) => report.local.join())).size === 1;
  return hosts.flatMap(({ nodeAddress, report }): DnsProblem[] => {
    const { name: node } = nodeAddress;
    return report.lookups.flatMap(({ name, addresses, error }): DnsProblem[] => {
      const problem = (kind: DnsProblem['kind'], message: string, { next }: { readonly next: string }) => [
        { node, name, kind, message, next },
      ];
      const resolves = `${name} resolves to ${addresses.join(', ')}`;
      if (error !== undefined)
        return problem('unresolved', `cannot resolve ${name}: ${error}`, nameWrongAdvice({ node, name }));
      if (!isOneMachine && addresses.some(isLoopback))
        return problem('loopback', `${resolves}, a loopback address`, {
          next: `on ${node}, remove ${name} from the ${addresses.find(isLoopback)} line in /etc/hosts, and add ${hostsLine(name, hosts)}`,
        });
      const owner = ownerOf(name, hosts);
      if (owner === undefined) return [];
      const { local } = owner.report;
      if (addresses.every((each) => isLocalAddress(each, local))) return [];
      const advice = nameWrongAdvice({ node, name });
      const ownerAddresses = resolvedAddresses(name, owner.report).join(', ');
      return ownerAddresses === '' || ownerAddresses === addresses.join(', ')
        ? problem('notLocal', `${resolves}, but ${owner.nodeAddress.name} has only ${local.join(', ')}`, {
            next: `${advice.next}; behind NAT, use the private address`,
          })
        : problem(
            'differs',
            `${resolves} here, but to ${ownerAddresses} on ${owner.nodeAddress.name}`,
            advice,
          );
    });
  });
}

/** Returns the IP addresses that a host resolved for a node address. An IP address resolves to itself. */
export function resolvedAddresses(address: string, report: DnsReport | undefined): readonly string[] {
  if (!isDnsName(address)) return [canonicalAddress(address)];
  return report?.lookups.find(({ name }) => name === address)?.addresses ?? [];
}

function ownerOf(name: string, hosts: readonly HostDnsLookups[]): HostDnsLookups | undefined {
  return hosts.find((each) => dnsNamesOf([each.nodeAddress]).includes(name));
}

/** Prefers the address that the other hosts use for the name, because its host may have several. */
function hostsLine(name: string, hosts: readonly HostDnsLookups[]): string {
  const own = ownerOf(name, hosts)?.report.local.filter(isRoutable);
  const used = hosts
    .flatMap(({ report }) => resolvedAddresses(name, report))
    .find((address) => own?.includes(address) ?? isRoutable(address));
  const address = used ?? (own?.length === 1 ? own[0] : undefined);
  return address === undefined
    ? `a line with the address that the other nodes reach: ADDRESS ${name}`
    : `this line: ${address} ${name}`;
}

/** Whether other hosts can connect to an IP address, which excludes loopback and link-local addresses. */
function isRoutable(address: string): boolean {
  return !isLoopback(address) && !/^(169\.254\.|fe80:)/.test(address);
}

function nameWrongAdvice({ node, name }: { readonly node: string; readonly name: string }): Remedy {
  return {
    next: `on ${node}: getent ahosts ${name}   # then correct the DNS record, /etc/hosts or the topology file`,
  };
}
