/** Pure functions for planning changes to node addresses, ports and DNS names in a running cluster. */
import { isDeepStrictEqual } from 'node:util';
import type { NodeAddress } from '../node-addresses.js';
import type { Topology } from '../read.js';
import { topologyDocument } from '../schema/spellings.js';

/** A node's addresses before and after the change. */
export interface AddressMove {
  readonly before: NodeAddress;
  readonly after: NodeAddress;
}

export function addressMovesOf(before: readonly NodeAddress[], after: readonly NodeAddress[]): AddressMove[] {
  return before.flatMap((from) => {
    const to = after.find(({ name }) => name === from.name);
    return to === undefined || isDeepStrictEqual(from, to) ? [] : [{ before: from, after: to }];
  });
}

/**
 * Returns true if etcd must restart, because its URLs or WAL directory change or because an earlier address
 * change is unfinished. Changing only DNS names requires a new certificate but no restart.
 */
export function moveAffectsEtcd({ before, after }: AddressMove): boolean {
  if (before.formerClientURL !== undefined || before.walDir !== after.walDir) return true;
  const listens = (node: NodeAddress) => [
    node.clientURL,
    node.peerURL,
    node.listenClientURLs,
    node.plaintextURLs,
    node.advertiseClientURLs,
  ];
  return !isDeepStrictEqual(listens(before), listens(after));
}

export function changesCertificates({ before, after }: AddressMove): boolean {
  const names = ({ address, peerAddress, dns, ips }: NodeAddress) => [address, peerAddress, ...dns, ...ips];
  return !isDeepStrictEqual(names(before), names(after));
}

/** Returns a message for each node that would move to an address and port that another node still uses. */
export function moveAddressConflicts(
  before: readonly NodeAddress[],
  moves: readonly AddressMove[],
): string[] {
  const addressesOf = ({ address, agentPort, clientURL, peerURL }: NodeAddress) => [
    `${address} ${agentPort}`,
    ...[clientURL, peerURL].map((url) => url.replace(/^https?:/, '')),
  ];
  return moves.flatMap(({ after }) => {
    const owner = before.find(
      (node) =>
        node.name !== after.name && addressesOf(node).some((address) => addressesOf(after).includes(address)),
    );
    return owner === undefined
      ? []
      : [`${after.name} would move to an address and port that ${owner.name} currently uses`];
  });
}

/**
 * Merges a node's old and new addresses and DNS names, because its certificate must cover all of them during the
 * change.
 */
export function withOldAndNewAddresses({ before, after }: AddressMove): NodeAddress {
  const ips = [...after.ips, before.address, before.peerAddress, ...before.ips].filter(
    (each) => each !== after.address,
  );
  return { ...after, dns: [...new Set([...after.dns, ...before.dns])], ips: [...new Set(ips)] };
}

/**
 * The topology keys that define a node's addresses and ports. Some of them take their defaults from the `agent` and
 * `etcd` sections.
 */
const addressKeys = [
  'address',
  'peerAddress',
  'dns',
  'ips',
  'listenClient',
  'agentPort',
  'clientPort',
  'peerPort',
  'walDir',
  'plaintext',
] as const;

/** Updates one node's addresses in the YAML to match `after`, preserving comments and all other content. */
export function withNodeAddress(text: string, before: Topology, after: Topology, name: string): string {
  const document = topologyDocument(text);
  const at = before.nodes.findIndex((node) => node.name === name);
  const node = after.nodes.find((each) => each.name === name)!;
  const { agent, etcd } = after;
  // If the new topology removes the cluster-wide `etcd.listenClient`, set this node's `listenClient` to its own
  // address. Otherwise, the node would inherit the old value, which is still in the YAML being edited.
  const listens = etcd.listenClient ?? (before.etcd.listenClient && [node.address]);
  const address = {
    listenClient: listens,
    agentPort: agent.port,
    clientPort: etcd.clientPort,
    peerPort: etcd.peerPort,
    walDir: etcd.walDir,
    plaintext: etcd.plaintext ?? (before.etcd.plaintext && false),
    ...node,
  };
  // A node cannot unset the cluster-wide `etcd.walDir`, so replace that key with an override on each of the other nodes.
  if (address.walDir === undefined && document.hasIn(['etcd', 'walDir'])) {
    for (const index of before.nodes.keys())
      if (!document.hasIn(['nodes', index, 'walDir']))
        document.setIn(['nodes', index, 'walDir'], before.etcd.walDir);
    document.deleteIn(['etcd', 'walDir']);
  }
  for (const key of addressKeys)
    if (address[key] === undefined) document.deleteIn(['nodes', at, key]);
    else document.setIn(['nodes', at, key], address[key]);
  return document.toString({ lineWidth: 0 });
}
