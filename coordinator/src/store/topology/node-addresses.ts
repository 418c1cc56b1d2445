/** Pure functions that resolve each node's addresses and etcd URLs from the topology's defaults and per-node overrides. */
import { isIPv6 } from 'node:net';
import { bootstrapMemberId, clusterIdOf } from '@etcd-agent/etcd';
import { bindAddress, canonicalAddress, isDnsName, isLoopback, isWildcard } from './addresses.js';
import type { PlaintextSettings, TopologyFile } from './schema/schema.js';

export interface NodeAddress {
  readonly name: string;
  readonly address: string;
  /** The address for traffic between members. It equals `address` unless the topology sets it. */
  readonly peerAddress: string;
  readonly dns: readonly string[];
  /** Additional IP addresses for the node's certificates. During a move, this also holds the previous DNS names. */
  readonly ips: readonly string[];
  readonly agentPort: number;
  readonly clientPort: number;
  readonly peerPort: number;
  /** The https URL that agents and the coordinator connect to. */
  readonly clientURL: string;
  /** The previous client URL, set during an address change. The member keeps serving on this URL until etcd restarts. */
  readonly formerClientURL?: string;
  /** The https client listeners. They always include `clientURL` or a wildcard address that covers it. */
  readonly listenClientURLs: readonly string[];
  /** The http client listeners. Omitted if there are none. */
  readonly plaintextURLs?: readonly string[];
  /** The client URLs in etcd's member list. Omitted if the member advertises only `clientURL`. */
  readonly advertiseClientURLs?: readonly string[];
  readonly peerURL: string;
  readonly listenPeerURL: string;
  readonly dataDir: string;
  /** Omitted if the WAL is stored in the data directory. */
  readonly walDir?: string;
}

export function nodeAddressesOf(topology: Pick<TopologyFile, 'nodes' | 'agent' | 'etcd'>): NodeAddress[] {
  return topology.nodes.map((node) => {
    const clientPort = node.clientPort ?? topology.etcd.clientPort;
    const peerPort = node.peerPort ?? topology.etcd.peerPort;
    const peerAddress = node.peerAddress ?? node.address;
    const listens = node.listenClient ?? topology.etcd.listenClient ?? [];
    const walDir = node.walDir ?? topology.etcd.walDir;
    const plaintext = (node.plaintext ?? topology.etcd.plaintext) || {};
    const peerScheme = plaintext.peers === true ? 'http' : 'https';
    return {
      name: node.name,
      address: node.address,
      peerAddress,
      dns: node.dns ?? [],
      ips: [...new Set([...(node.ips ?? []), ...listens.filter((each) => !isWildcard(each))])],
      agentPort: node.agentPort ?? topology.agent.port,
      clientPort,
      peerPort,
      ...clientURLsOf(node.address, clientPort, listens, plaintext),
      peerURL: `${peerScheme}://${inUrl(peerAddress)}:${peerPort}`,
      listenPeerURL: `${peerScheme}://${inUrl(bindAddress(peerAddress))}:${peerPort}`,
      dataDir: node.dataDir ?? topology.etcd.dataDir,
      ...(walDir === undefined ? {} : { walDir }),
    };
  });
}

function clientURLsOf(
  address: string,
  httpsPort: number,
  listens: readonly string[],
  plaintext: PlaintextSettings,
) {
  const { listenClient = [], clientPort: httpPort = httpsPort, advertise = ['https'] } = plaintext;
  const http = listenClient.map((each) => (each === 'address' ? bindAddress(address) : each));
  const onSamePort = httpPort === httpsPort ? http : [];
  // A wildcard listener occupies its port on every address. If http has one, https shares that socket. If http has
  // none, a node with a DNS name binds only the addresses in `listenClient` instead of the usual wildcard.
  const avoidsWildcard =
    isWildcard(bindAddress(address)) && onSamePort.length > 0 && !listens.every(isLoopback);
  const https = [
    ...(avoidsWildcard ? [] : [bindAddress(address)]),
    ...listens,
    ...onSamePort.filter(isWildcard),
  ];
  const clientURL = `https://${inUrl(address)}:${httpsPort}`;
  const named: Record<string, string> = { https: clientURL, http: `http://${inUrl(address)}:${httpPort}` };
  const advertiseClientURLs = [...new Set(advertise.map((each) => named[each] ?? each))];
  const plaintextURLs = listenHosts(http).map((each) => `http://${each}:${httpPort}`);
  return {
    clientURL,
    listenClientURLs: listenHosts(https).map((each) => `https://${each}:${httpsPort}`),
    ...(plaintextURLs.length === 0 ? {} : { plaintextURLs }),
    ...(advertiseClientURLs.join() === clientURL ? {} : { advertiseClientURLs }),
  };
}

/** Returns the DNS names that these nodes use as addresses. */
export function dnsNamesOf(nodes: readonly Pick<NodeAddress, 'address' | 'peerAddress'>[]): string[] {
  return [...new Set(nodes.flatMap(({ address, peerAddress }) => [address, peerAddress]))].filter(isDnsName);
}

/**
 * Returns the addresses to listen on. Omits any address covered by a wildcard address, because etcd cannot bind to both
 * on the same port.
 */
function listenHosts(addresses: readonly string[]): readonly string[] {
  const hosts = [...new Set(addresses.map(inUrl))];
  if (hosts.includes('[::]')) return ['[::]'];
  return hosts.includes('0.0.0.0')
    ? hosts.filter((host) => host === '0.0.0.0' || host.startsWith('['))
    : hosts;
}

function inUrl(address: string): string {
  return isIPv6(address) ? `[${canonicalAddress(address)}]` : address;
}

/** Computes the member and cluster IDs that etcd will derive from the peer URLs and the initial cluster token. */
export function expectedEtcdIds(nodeAddresses: readonly NodeAddress[], token: string) {
  const members = nodeAddresses.map(({ name, peerURL }) => ({
    name,
    peerURLs: [peerURL],
    memberId: bootstrapMemberId([peerURL], token),
  }));
  return { members, clusterId: clusterIdOf(members.map(({ memberId }) => memberId)) };
}
