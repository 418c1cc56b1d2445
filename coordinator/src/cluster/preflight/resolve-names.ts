/** Asks the agents to resolve the DNS names that nodes use as addresses. */

import { dnsNamesOf, type NodeAddress } from '../../store/topology/node-addresses.js';
import { runOnAllAgents } from '../link/connect.js';
import type { NodeLink } from '../link/dial-node.js';
import type { HostDnsLookups } from './check-dns.js';

/** Resolves the names of `nodes` on every host in `links`. Returns an empty list if the nodes use only IP addresses. */
export async function resolveNodeHostnames(
  links: readonly NodeLink[],
  nodes: readonly NodeAddress[] = links.map(({ nodeAddress }) => nodeAddress),
): Promise<readonly HostDnsLookups[]> {
  const names = dnsNamesOf(nodes);
  if (names.length === 0) return [];
  return runOnAllAgents(links, async ({ nodeAddress, call }) => ({
    nodeAddress,
    report: await call('dns.resolve', { names }),
  }));
}
