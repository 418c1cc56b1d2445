/**
 * Finds addresses that are no longer in the topology but must stay in a node's certificate because the host still has
 * them. After an address change, the node may still connect from its previous address, which peers check against the
 * certificate. Pure.
 */
import type { Certificate } from '@etcd-agent/pki';
import type { NodeAddress } from '../topology/node-addresses.js';

type Named = Pick<NodeAddress, 'name' | 'address' | 'ips'>;

/** `present` is the current certificate, issued by this cluster's CA. `has` lists the addresses that the host reports. */
export function keptAddresses(
  node: Named,
  all: readonly Named[],
  present: Pick<Certificate, 'subject' | 'ips'>,
  has: readonly string[],
): string[] {
  if (present.subject.CN !== node.name) return [];
  const named = all.flatMap(({ address, ips }) => [address, ...ips]);
  // Nodes on loopback all connect from 127.0.0.1, even if that is another node's address.
  const isShared = (ip: string) => ip === '127.0.0.1' && ip !== node.address;
  return present.ips.filter((ip) => has.includes(ip) && (isShared(ip) || !named.includes(ip)));
}
