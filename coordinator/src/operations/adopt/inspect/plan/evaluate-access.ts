/** Findings about who can connect: plaintext ports, authentication and certificates. */
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { isLoopback } from '../../../../store/topology/addresses.js';
import type { CertificateFacts, InspectionFacts } from './facts.js';
import { type InspectionFinding, inspectionFinding } from './finding-catalog.js';
import { type MatchedMember, parseHostPort, urlAuthority } from './match-members.js';

export function* evaluateAccessSecurity(
  facts: InspectionFacts,
  members: readonly MatchedMember[],
): Generator<InspectionFinding> {
  if (facts.authentication === 'disabled')
    yield withPatroniAdvice(
      inspectionFinding('authenticationDisabled', null, 'authentication is disabled'),
      facts.patroni,
    );
  for (const member of members) {
    yield* ports(facts, member);
    yield* certificates(member);
  }
  const holders = new Map<string, MatchedMember[]>();
  for (const member of members)
    for (const { sha256 } of distinct([
      ...leafCertificates(member, 'client'),
      ...leafCertificates(member, 'peer'),
    ]))
      holders.getOrInsert(sha256, []).push(member);
  for (const [sha256, sharing] of holders)
    if (sharing.length > 1)
      yield inspectionFinding(
        'sharedCertificate',
        null,
        `${sharing.map(({ label }) => label).join(', ')} use the same certificate (SHA-256 ${sha256.slice(0, 16)})`,
      );
}

function* ports(
  { authentication, endpoints, clusterId, patroni }: InspectionFacts,
  member: MatchedMember,
): Generator<InspectionFinding> {
  const { label, etcd } = member;
  const listeners = etcd?.listeners ?? [];
  const responding = endpoints
    .filter((each) => each.clusterId === clusterId && each.memberId === member.id)
    .map(({ url }) => url);
  // An agent reports the real listeners. Otherwise, only the advertised and the given URLs are known.
  const plaintext = (kind: 'client' | 'peer' | 'metrics', advertised: readonly string[]) => {
    const listening = listeners.filter((each) => each.kind === kind).map(({ url }) => url);
    const urls = (listening.length > 0 ? listening : advertised).filter((url) => url.startsWith('http://'));
    return [...new Map(urls.map((url) => [urlAuthority(url), url])).values()];
  };
  const isLocal = (url: string) => isLoopback(parseHostPort(url)?.host ?? '');
  const open = plaintext('client', [...member.clientURLs, ...responding]);
  for (const url of open) {
    const clients = listeners
      .find((each) => each.url === url)
      ?.clients.map(({ address, connections }) => `${address} (${connections})`);
    yield inspectionFinding(
      'plaintextClient',
      label,
      clients === undefined ? url : `${url}; connections: ${clients.join(', ') || 'none'}`,
    );
  }
  for (const url of plaintext('peer', member.peerURLs)) yield inspectionFinding('plaintextPeer', label, url);
  for (const url of plaintext('metrics', []).filter((each) => !isLocal(each)))
    yield inspectionFinding('plaintextMetrics', label, url);
  const anonymous = member.clientPorts
    .filter((port) => port.clientCertificate === 'notRequired')
    .map(({ url }) => url);
  if (authentication === 'disabled')
    for (const url of [...open, ...anonymous]) {
      const evidence = `${url} requires no credentials${isLocal(url) ? ' from users on the host' : ''}`;
      yield withPatroniAdvice(inspectionFinding('openAccess', label, evidence), patroni);
    }
  else
    for (const url of anonymous)
      yield inspectionFinding('clientCertificateOptional', label, `${url} requires no client certificate`);
  for (const { url, clientCertificate } of member.peerPorts) {
    if (clientCertificate === 'notRequired')
      yield inspectionFinding('peerCertificateOptional', label, `${url} requires no client certificate`);
    if (clientCertificate === 'unknown')
      yield inspectionFinding('notChecked', label, `no TLS handshake with the peer port ${url}`);
  }
}

function* certificates(member: MatchedMember): Generator<InspectionFinding> {
  const { label, etcd } = member;
  const located = [
    ...[...member.clientPorts, ...member.peerPorts].flatMap(({ url, certificate }) =>
      certificate === null ? [] : [{ ...certificate, path: url }],
    ),
    ...(etcd?.certificates ?? []),
  ];
  for (const { path, subject, notAfter, expiry } of distinct(located)) {
    if (expiry === 'expired')
      yield inspectionFinding('certificateExpired', label, `${subject} at ${path} expired on ${notAfter}`);
    else if (expiry !== 'good')
      yield inspectionFinding('certificateExpiring', label, `${subject} at ${path} expires on ${notAfter}`);
  }
  const trusted = (setting: RegExp) => etcd?.certificates.filter((each) => setting.test(each.setting)) ?? [];
  const shared =
    trusted(/^ETCD_(TRUSTED_)?CA_FILE$/).find((ca) =>
      trusted(/^ETCD_PEER_.*CA_FILE$/).some(({ sha256 }) => sha256 === ca.sha256),
    )?.subject ??
    leafCertificates(member, 'client').find((leaf) =>
      leafCertificates(member, 'peer').some(({ issuerId }) => issuerId === leaf.issuerId),
    )?.issuer;
  if (shared !== undefined)
    yield inspectionFinding('sharedCa', label, `${shared} is the CA for both clients and peers`);
}

/** The member's own certificates for one kind of port: those that the ports present, then the configured one. */
export function leafCertificates(member: MatchedMember, kind: 'client' | 'peer'): CertificateFacts[] {
  const [ports, setting] =
    kind === 'client' ? [member.clientPorts, 'ETCD_CERT_FILE'] : [member.peerPorts, 'ETCD_PEER_CERT_FILE'];
  const configured = member.etcd?.certificates.find((each) => each.setting === setting);
  return [
    ...ports.flatMap(({ certificate }) => certificate ?? []),
    ...(configured === undefined ? [] : [configured]),
  ];
}

/** Keeps the last occurrence of each certificate. */
function distinct<T extends CertificateFacts>(all: readonly T[]): T[] {
  return [...new Map(all.map((each) => [each.sha256, each])).values()];
}

/** Qualifies the general advice to enable authentication if Patroni uses the cluster, or might. */
function withPatroniAdvice(
  finding: InspectionFinding,
  patroni: InspectionFacts['patroni'],
): InspectionFinding {
  if (patroni === undefined || (patroni.clusters.length === 0 && patroni.problem === null)) return finding;
  const warning = `Enabling authentication with etcdctl can demote a Patroni primary. Adopt the cluster, then follow the steps of: ${coordinator()} auth enable --dry-run`;
  return { ...finding, fix: finding.id === 'openAccess' ? `${finding.fix} ${warning}` : warning };
}
