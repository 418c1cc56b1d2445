/** Verifies that the DNS names in a target topology resolve correctly before any member depends on them. */
import { Failure } from '../../base/failure.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { dnsProblems, type HostDnsLookups } from '../../cluster/preflight/check-dns.js';
import { resolveNodeHostnames } from '../../cluster/preflight/resolve-names.js';
import { openCluster, readClusterRecord } from '../../cluster/record/open-cluster.js';
import { dnsNamesOf, type NodeAddress } from '../../store/topology/node-addresses.js';

/**
 * Resolves the names of the linked nodes and of the `joining` nodes on every linked host. Throws Failure if a name is
 * unusable. Names that a running cluster already uses only have to resolve, so that a later edit of /etc/hosts on one
 * host does not block a restore.
 */
export async function checkNameResolution(
  stateDir: string,
  links: readonly NodeLink[],
  joining: readonly NodeAddress[] = [],
): Promise<readonly HostDnsLookups[]> {
  const hosts = await resolveNodeHostnames(links, [
    ...links.map(({ nodeAddress }) => nodeAddress),
    ...joining,
  ]);
  const found = dnsProblems(hosts);
  if (found.length === 0) return hosts;
  const { state, nodeAddresses } = await openCluster(stateDir);
  const record = await readClusterRecord(state);
  const hasJoined = ({ name }: NodeAddress) =>
    record?.completedAt !== undefined && !record.replaces.some(({ node }) => node === name);
  const inUse = dnsNamesOf(nodeAddresses.filter(hasJoined));
  const problems = found.filter(({ kind, name }) => kind === 'unresolved' || !inUse.includes(name));
  if (problems.length === 0) return hosts;
  throw new Failure({
    exit: 'refused',
    what: 'a DNS name in the topology does not resolve correctly',
    where: problems.map(({ node, message }) => `${node}: ${message}`),
    next: [...new Set(problems.map(({ next }) => next))].join('\n'),
  });
}
