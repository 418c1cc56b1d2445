/** Joins each member to its endpoint, ports, host and etcd instance. Names are never used, because they are often wrong. */
import type { Member } from '@etcd-agent/etcd';
import { isLoopback, isWildcard, urlHost } from '../../../../store/topology/addresses.js';
import type { EndpointFacts, EtcdFacts, HostFacts, InspectionFacts, TlsPortFacts } from './facts.js';

export interface MatchedMember extends Member {
  /** The member's name, or its ID if it has never started. */
  readonly label: string;
  readonly endpoint: EndpointFacts | undefined;
  readonly clientPorts: readonly TlsPortFacts[];
  readonly peerPorts: readonly TlsPortFacts[];
  readonly host: HostFacts | undefined;
  readonly etcd: EtcdFacts | undefined;
}

export function matchMembers({
  clusterId,
  members,
  endpoints,
  ports,
  hosts,
}: InspectionFacts): MatchedMember[] {
  const running = hosts.flatMap((host) => host.etcds.map((etcd) => ({ host, etcd })));
  const matched = members.map((member) => {
    const peers = member.peerURLs.map(urlAuthority);
    const own = endpoints.filter((each) => each.clusterId === clusterId && each.memberId === member.id);
    // The configured URL is stale after `etcdctl member update`, and unknown if the environment is unreadable.
    const found =
      running.find(({ etcd }) => etcd.wal?.memberId === member.id && etcd.wal.clusterId === clusterId) ??
      running.find(({ etcd }) => advertisedPeers(etcd).some((url) => peers.includes(urlAuthority(url))));
    const clients = [...member.clientURLs, ...own.map(({ url }) => url)].map(urlAuthority);
    return {
      ...member,
      label: member.name || member.id,
      endpoint: own.find(({ isHealthy }) => isHealthy) ?? own[0],
      clientPorts: ports.filter(({ url }) => clients.includes(urlAuthority(url))),
      peerPorts: ports.filter(({ url }) => peers.includes(urlAuthority(url))),
      host:
        found?.host ??
        hosts.find(({ peerAddress, peerPort }) => peers.includes(`${peerAddress} ${peerPort}`)),
      etcd: found?.etcd,
    };
  });
  return matched.sort((a, b) => a.label.localeCompare(b.label, 'en') || a.id.localeCompare(b.id, 'en'));
}

export function etcdSettingValue(etcd: EtcdFacts | undefined, name: string): string | undefined {
  return etcd?.settings.find((each) => each.name === name)?.value || undefined;
}

function advertisedPeers(etcd: EtcdFacts): string[] {
  return etcdSettingValue(etcd, 'ETCD_INITIAL_ADVERTISE_PEER_URLS')?.split(',') ?? [];
}

/** Returns the host and port of an http or https URL, or undefined for others, such as Unix sockets. */
export function parseHostPort(url: string): { readonly host: string; readonly port: number } | undefined {
  const port = Number(/^https?:\/\/.*:(\d+)\/?$/.exec(url.trim())?.[1] ?? 0);
  return port === 0 || !URL.canParse(url) ? undefined : { host: urlHost(url), port };
}

/** Identifies the port behind a URL, whatever its scheme or spelling. */
export function urlAuthority(url: string): string {
  const address = parseHostPort(url);
  return address === undefined ? url : `${address.host} ${address.port}`;
}

/** Whether a URL reaches the member only from the member's own host. */
export function isLocalOnlyUrl(url: string): boolean {
  const host = parseHostPort(url)?.host;
  return host === undefined || isLoopback(host) || isWildcard(host);
}

/** Accepts the spellings of a flag, and those of YAML 1.1, in which etcd reads its configuration file. */
export function isSettingEnabled(etcd: EtcdFacts | undefined, name: string): boolean {
  return /^(1|t|true|y|yes|on)$/i.test(etcdSettingValue(etcd, name) ?? '');
}
