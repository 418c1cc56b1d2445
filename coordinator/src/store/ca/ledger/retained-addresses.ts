/**
 * Finds IP addresses that were removed from the topology but are still assigned to the host. Outgoing connections may
 * still originate from these addresses, and peers reject a connection whose source address is not in the node's
 * certificate.
 */
import type { Certificate } from '@etcd-agent/pki';
import type { NodeAddress } from '../../topology/node-addresses.js';

type Named = Pick<NodeAddress, 'name' | 'address' | 'peerAddress' | 'ips'>;

/**
 * Returns the old IP addresses to keep in the node's certificate.
 * @param present the node's current certificate, issued by this cluster's CA
 * @param has the addresses currently assigned to the host
 */
export function retainedCertificateAddresses(
  node: Named,
  all: readonly Named[],
  present: Pick<Certificate, 'subject' | 'ips'>,
  has: readonly string[],
): string[] {
  if (present.subject.CN !== node.name) return [];
  const named = all.flatMap(({ address, peerAddress, ips }) => [address, peerAddress, ...ips]);
  // Keep 127.0.0.1 even if the topology assigns it to another node, because it is the source address for every node
  // that runs on a loopback address.
  const isShared = (ip: string) => ip === '127.0.0.1' && ip !== node.address;
  return present.ips.filter((ip) => has.includes(ip) && (isShared(ip) || !named.includes(ip)));
}
