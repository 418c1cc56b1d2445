/** Converts between a member's http URLs and the topology key `plaintext`, and validates that key. */
import type { YamlPath } from '@etcd-agent/strict-yaml';
import { canonicalAddress, isDnsName, isHttp, isWildcard, urlHost, urlPort } from './addresses.js';
import { type NodeAddress, nodeAddressesOf } from './node-addresses.js';
import type { PlaintextSettings, TopologyFile } from './schema/schema.js';

/** Whether the node serves http and https from one socket. */
export function servesHttpOnTlsPort({ plaintextURLs = [], listenClientURLs }: NodeAddress): boolean {
  return plaintextURLs.some((url) => listenClientURLs.includes(url.replace('http:', 'https:')));
}

/** A member's URLs. The client URLs may use either scheme. */
export interface MemberURLs {
  readonly listenClientURLs: readonly string[];
  readonly advertiseClientURLs: readonly string[];
  readonly peerURL: string;
}

/**
 * Returns the `plaintext` key that describes a member's http URLs, or undefined if it has none. All http listeners must
 * use the same port. `clientPort` is the node's https port.
 */
export function plaintextSettingsOf(
  { listenClientURLs, advertiseClientURLs, peerURL }: MemberURLs,
  { address, clientPort }: Pick<NodeAddress, 'address' | 'clientPort'>,
): PlaintextSettings | undefined {
  const listeners = listenClientURLs.filter(isHttp);
  const peers = isHttp(peerURL) ? { peers: true } : undefined;
  if (listeners.length === 0) return peers;
  const port = urlPort(listeners[0]!);
  const isAddress = (url: string) => urlHost(url) === canonicalAddress(address);
  const hosts = listeners.map((url) => {
    const host = urlHost(url).replace(/^localhost$/, '127.0.0.1');
    return isAddress(url) || isDnsName(host) ? 'address' : host;
  });
  const advertise = advertiseClientURLs.map((url) => {
    if (!isHttp(url)) return 'https';
    return isAddress(url) && urlPort(url) === port ? 'http' : url;
  });
  return {
    listenClient: [...new Set(hosts)],
    ...(port === clientPort ? {} : { clientPort: port }),
    ...(advertiseClientURLs.some(isHttp) ? { advertise: [...new Set(advertise)] } : {}),
    ...peers,
  };
}

/** Returns the errors in the `plaintext` keys. */
export function plaintextProblems(topology: TopologyFile): { path: YamlPath; message: string }[] {
  const nodes = nodeAddressesOf(topology);
  return nodes.flatMap((node, index) => {
    const message = problemOf(node, nodes);
    const section = topology.nodes[index]!.plaintext === undefined ? ['etcd'] : ['nodes', index];
    return message === undefined ? [] : [{ path: [...section, 'plaintext'], message }];
  });
}

function problemOf(node: NodeAddress, nodes: readonly NodeAddress[]): string | undefined {
  const { name, address, plaintextURLs = [], listenClientURLs, advertiseClientURLs = [] } = node;
  if (plaintextURLs.length === 0) return undefined;
  const port = urlPort(plaintextURLs[0]!);
  const hosts = plaintextURLs.map(urlHost);
  const owner = nodes
    .filter((other) => canonicalAddress(other.address) === canonicalAddress(address))
    .find((other) => {
      const own = [other.agentPort, other.peerPort];
      const clients = [other.clientURL, ...(other.plaintextURLs ?? [])].map(urlPort);
      return (other === node ? own : [...own, ...clients]).includes(port);
    });
  if (owner !== undefined) return `port ${port} of ${name} is already in use by ${owner.name}`;
  const wildcard = listenClientURLs.find((url) => isWildcard(urlHost(url)) && urlPort(url) === port);
  if (wildcard !== undefined && !hosts.includes(urlHost(wildcard)))
    return `${name} cannot listen on both ${wildcard} and ${plaintextURLs[0]}: use different ports, or list the node's IP addresses in listenClient`;
  const isServed = hosts.some(isWildcard) || hosts.includes(canonicalAddress(address)) || isDnsName(address);
  const unserved = advertiseClientURLs.find(
    (url) => isHttp(url) && urlHost(url) === canonicalAddress(address) && !isServed,
  );
  return (
    unserved && `${name} would advertise ${unserved}, but plaintext.listenClient does not include address`
  );
}
