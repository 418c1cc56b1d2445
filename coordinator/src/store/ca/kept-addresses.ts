/**
 * Addresses that a node goes on being certified for though the topology does not name them: its host still has them. After a move it may still
 * dial other members from the former one, and they compare that with its certificate. Pure.
 */
import type { Certificate } from '@etcd-agent/pki';
import type { NodeAddress } from '../topology/node-addresses.js';

type Named = Pick<NodeAddress, 'name' | 'address' | 'ips'>;

/** `present`: the certificate in use, of this cluster's CA. `has`: what the host says that it has. */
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
