/** Derives the `nodes` list of a topology from the members of an existing cluster. */
import { agentPortDefault, nameSchema } from '@etcd-agent/protocol';
import { supportsSharedClientPort } from '../../../../cluster/agents/plan/versions.js';
import {
  canonicalAddress,
  isDnsName,
  isHttp,
  isLoopback,
  isWildcard,
} from '../../../../store/topology/addresses.js';
import { plaintextSettingsOf } from '../../../../store/topology/plaintext.js';
import { leafCertificates } from './evaluate-access.js';
import { etcdSettingValue, isLocalOnlyUrl, type MatchedMember, parseHostPort } from './match-members.js';

export type TopologySection = Record<string, unknown>;

/** Returns one entry per member. Adds whatever the entries cannot express to `omitted`. */
export function draftTopologyNodes(members: readonly MatchedMember[], omitted: string[]): TopologySection[] {
  const peerHosts = members.map(({ peerURLs }) => preferred(peerURLs)?.host);
  const addresses = members.map(({ clientURLs }, at) => {
    const host = preferred(clientURLs)?.host;
    return host === undefined || isWildcard(host) || (isLoopback(host) && !isLoopback(peerHosts[at] ?? ''))
      ? peerHosts[at]
      : host;
  });
  const ports = draftPorts(members, addresses);
  return members.map((member, at) => {
    const { label, name, id, etcd, peerURLs } = member;
    const address = addresses[at];
    const isUsable =
      nameSchema.safeParse(name).success && members.filter((each) => each.name === name).length === 1;
    const nodeName = isUsable ? name : `member-${id}`;
    if (!isUsable)
      omitted.push(`${nodeName}: the member name ${JSON.stringify(name)} is invalid or not unique`);
    if (member.role === 'learner') omitted.push(`${label}: the learner role; every node is a voter`);
    const peer = preferred(peerURLs);
    const { clientPort, listenClient, plaintext, lost } = ports[at]!;
    if (lost.size > 0)
      omitted.push(
        `${label}: ${[...lost].join(', ')}; a node has one https client URL, one http client port and one peer URL`,
      );

    // A shared certificate lists every member. Keep only the names that do not belong to another node.
    const taken = [...addresses, ...peerHosts, ...members.map((each) => each.name), 'localhost', '127.0.0.1'];
    const certificates = [...leafCertificates(member, 'client'), ...leafCertificates(member, 'peer')];
    const extra = (names: readonly string[]) =>
      nonEmpty(names.filter((each) => !taken.includes(each) && !isWildcard(each)));
    const sharing = addresses.slice(0, at).filter((each) => each === address).length;
    const isShared = addresses.filter((each) => each === address).length > 1;
    const agentPort = member.host?.agentPort ?? agentPortDefault + sharing;
    return {
      name: nodeName,
      address,
      peerAddress: peerHosts.some((host, index) => host !== addresses[index]) ? peer?.host : undefined,
      dns: extra(certificates.flatMap(({ dns }) => dns)),
      ips: extra(certificates.flatMap(({ ips }) => ips).map(canonicalAddress)),
      listenClient: nonEmpty(listenClient),
      agentPort: agentPort === agentPortDefault ? undefined : agentPort,
      clientPort,
      peerPort: peer?.port,
      dataDir: etcd?.dataDir?.path ?? (isShared ? `/var/lib/etcd/${nodeName}.etcd` : undefined),
      walDir: etcdSettingValue(etcd, 'ETCD_WAL_DIR') === undefined ? undefined : etcd?.wal?.path,
      plaintext,
    };
  });
}

function preferred(urls: readonly string[]): ReturnType<typeof parseHostPort> {
  return parseHostPort(preferredURL(urls) ?? '');
}

function nonEmpty(values: readonly string[]): string[] | undefined {
  return values.length === 0 ? undefined : [...new Set(values)];
}

/** The distance from the http port to a separate https port. It skips 2381 to 2383, which are often used for metrics. */
const secondPortOffset = 10;

/** Returns one section per member, and the URLs that the section cannot express. */
function draftPorts(members: readonly MatchedMember[], addresses: readonly (string | undefined)[]) {
  const canShare = members.every(({ endpoint }) => supportsSharedClientPort(endpoint?.version ?? undefined));
  const used = members.flatMap((member, at) =>
    [...member.clientURLs, ...member.peerURLs, ...(member.etcd?.listeners ?? []).map(({ url }) => url)].map(
      (url) => `${addresses[at]} ${parseHostPort(url)?.port}`,
    ),
  );
  return members.map((member, at) => {
    const address = addresses[at] ?? '';
    return portsOf(member, address, (httpPort) => {
      if (canShare) return httpPort;
      let port = httpPort + secondPortOffset;
      while (used.includes(`${address} ${port}`) || port === member.host?.agentPort) port += 1;
      used.push(`${address} ${port}`);
      return port;
    });
  });
}

/** @param httpsPortFor chooses the https port of a member that serves only http */
function portsOf(
  { clientURLs, peerURLs, etcd }: MatchedMember,
  address: string,
  httpsPortFor: (httpPort: number) => number,
) {
  const observed = etcd?.listeners.filter(({ kind }) => kind === 'client').map(({ url }) => url) ?? [];
  const listening = observed.length > 0 ? observed : clientURLs;
  const portOf = (urls: readonly string[]) => parseHostPort(preferredURL(urls) ?? '')?.port;
  const onPort = (port: number | undefined) => (url: string) =>
    port !== undefined && parseHostPort(url)?.port === port;

  const httpPort = portOf(listening.filter(isHttp));
  const http = listening.filter(isHttp).filter(onPort(httpPort));
  const httpsPort = portOf(clientURLs.filter(isHttps)) ?? portOf(listening.filter(isHttps));
  const https = listening.filter(isHttps).filter(onPort(httpsPort));
  const clientPort = httpsPort ?? (httpPort === undefined ? undefined : httpsPortFor(httpPort));
  const advertised = clientURLs.filter((url) =>
    isHttp(url)
      ? http.length > 0 && parseHostPort(url) !== undefined
      : https.length > 0 && onPort(httpsPort)(url) && parseHostPort(url)?.host === address,
  );
  const peerURL = preferredURL(peerURLs) ?? '';
  const trimmed = (urls: readonly string[]) => urls.map((url) => url.trim().replace(/\/$/, ''));
  const urls = { listenClientURLs: trimmed(http), advertiseClientURLs: trimmed(advertised), peerURL };
  // A member without https gets it on the addresses that serve http, so that all of its clients can switch.
  const listenClient = (httpsPort === undefined ? http : https)
    .map((url) => parseHostPort(url)!.host.replace(/^localhost$/, '127.0.0.1'))
    .filter((host) => host !== address && !isDnsName(host));
  const kept = [...http, ...https];
  return {
    clientPort,
    listenClient,
    plaintext: plaintextSettingsOf(urls, { address, clientPort: clientPort ?? 0 }),
    lost: new Set([
      ...clientURLs.filter((url) => !advertised.includes(url)),
      ...peerURLs.filter((url) => url !== peerURL),
      ...observed.filter((url) => !kept.includes(url)),
    ]),
  };
}

/** Chooses the TCP URL that other hosts most likely use. */
function preferredURL(urls: readonly string[]): string | undefined {
  const rank = (url: string) => 2 * Number(isLocalOnlyUrl(url)) + Number(!isHttps(url));
  return urls.toSorted((a, b) => rank(a) - rank(b)).find((url) => parseHostPort(url) !== undefined);
}

function isHttps(url: string): boolean {
  return url.startsWith('https:');
}
