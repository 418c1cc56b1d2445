/** Findings about membership, health, versions and stored data. */
import {
  authFixedIn,
  divergesWithAuth,
  isKnownMinor,
  losesWritesInCrash,
  parseEtcdVersion,
  quorum,
} from '@etcd-agent/etcd';
import { formatBytes, thresholds } from '@etcd-agent/protocol';
import { unmanagedNoSpaceAdvice } from '../../../../base/advice/adoption/unmanaged-no-space.js';
import { isDnsName } from '../../../../store/topology/addresses.js';
import type { InspectionFacts } from './facts.js';
import { type InspectionFinding, inspectionFinding } from './finding-catalog.js';
import {
  etcdSettingValue,
  isLocalOnlyUrl,
  type MatchedMember,
  parseHostPort,
  urlAuthority,
} from './match-members.js';
import { describeSeparateServers } from './separate-servers.js';

type Members = readonly MatchedMember[];

export function* evaluateCluster(facts: InspectionFacts, members: Members): Generator<InspectionFinding> {
  const voters = members.filter(({ role }) => role === 'voter');
  if (!hasQuorum(members))
    yield inspectionFinding(
      'noQuorum',
      null,
      `no voter answers a linearizable read; ${quorum(voters.length)} of ${voters.length} must be running`,
    );
  if (voters.length < 3)
    yield inspectionFinding('noFaultTolerance', null, `the number of voters is ${voters.length}`);
  else if (voters.length % 2 === 0)
    yield inspectionFinding('evenVoters', null, `the number of voters is ${voters.length}`);
  for (const member of members) {
    yield* health(facts, member);
    yield* version(facts, member);
    yield* names(member, members);
    // An agent sees the manifests themselves, while a mirror pod can be stale.
    if (member.etcd === undefined && facts.stackedMembers?.includes(member.name))
      yield inspectionFinding(
        'stackedControlPlane',
        member.label,
        `the static pod etcd-${member.name} runs next to kube-apiserver`,
      );
  }
  const versions = new Set(members.flatMap(({ endpoint }) => endpoint?.version ?? []));
  if (versions.size > 1)
    yield inspectionFinding('versionsDiffer', null, `the members run ${[...versions].join(', ')}`);
  for (const { url, isGiven, clusterId, error } of facts.endpoints) {
    const node = members.find(({ clientURLs }) => clientURLs.map(urlAuthority).includes(urlAuthority(url)));
    if (clusterId !== null && clusterId !== facts.clusterId)
      yield inspectionFinding(
        'otherCluster',
        node?.label ?? null,
        `${url} belongs to cluster ${clusterId}, not ${facts.clusterId}`,
      );
    else if (clusterId === null && (node === undefined ? isGiven : node.endpoint !== undefined))
      yield inspectionFinding('endpointUnusable', node?.label ?? null, `${url}: ${error?.reason}`);
  }
  const own = facts.endpoints.filter(({ clusterId }) => clusterId === facts.clusterId);
  const separate = describeSeparateServers(own, members.length);
  if (separate !== undefined) yield inspectionFinding('separateServers', null, separate);
  yield* alarms(facts, members);
  yield* history(facts, members);
  if (facts.v2.keys) yield inspectionFinding('v2Keys', null, `the number of v2 keys is ${facts.v2.keys}`);
  if (facts.v2.api === 'enabled') yield inspectionFinding('v2Api', null, 'the v2 API is enabled');
  const unknown = [
    ...(facts.alarms === null ? ['alarms'] : []),
    ...(facts.authentication === 'unknown' ? ['authentication'] : []),
    ...(facts.v2.api !== 'disabled' && facts.v2.keys === null ? ['v2 keys'] : []),
    ...(members.some(({ endpoint }) => endpoint?.status === null) ? ['database sizes'] : []),
  ];
  if (unknown.length > 0)
    yield inspectionFinding(
      'notChecked',
      null,
      `etcd denied or did not answer the requests for: ${unknown.join(', ')}`,
    );
}

/** One successful linearizable read proves quorum, even if the other members are unreachable from here. */
export function hasQuorum(members: Members): boolean {
  const voters = members.filter(({ role, endpoint }) => role === 'voter' && endpoint !== undefined);
  return (voters.length > 0 ? voters : members).some(({ endpoint }) => endpoint?.isHealthy === true);
}

function* alarms(facts: InspectionFacts, members: Members): Generator<InspectionFinding> {
  // etcdctl disarms all alarms at once, and a compaction destroys the evidence of corruption.
  const isOnlyNoSpace = facts.alarms?.every(({ type }) => type === 'NOSPACE');
  for (const { type, memberId } of facts.alarms ?? []) {
    const node = members.find(({ id }) => id === memberId)?.label ?? null;
    const finding = inspectionFinding('alarm', node, `${type} is active`);
    yield isOnlyNoSpace ? { ...finding, fix: noSpaceFix(facts, members) } : finding;
  }
}

function noSpaceFix({ endpoints, etcdctlVariables }: InspectionFacts, members: Members): string {
  const voters = members.filter(({ role }) => role === 'voter');
  const reachedBy = (scheme: string) =>
    voters.flatMap(
      ({ id }) => endpoints.find(({ memberId, url }) => memberId === id && url.startsWith(scheme)) ?? [],
    );
  // etcdctl cannot mix the two schemes.
  const reached = reachedBy(reachedBy('http:').length > reachedBy('https:').length ? 'http:' : 'https:');
  return unmanagedNoSpaceAdvice({
    endpoints: reached.map(({ url }) => url),
    isEveryMemberListed: reached.length === voters.length,
    variables: etcdctlVariables,
    revision: reached[0]?.status?.revision,
  });
}

function* history({ isHistoryUncompacted }: InspectionFacts, members: Members): Generator<InspectionFinding> {
  // Only an agent can read etcd's settings. Without one, repeated compactions are the evidence.
  const isCompacted = members.some(({ etcd, endpoint }) =>
    etcd === undefined
      ? (endpoint?.compactions ?? 0) > 1
      : /[1-9]/.test(etcdSettingValue(etcd, 'ETCD_AUTO_COMPACTION_RETENTION') ?? ''),
  );
  if (isHistoryUncompacted && !isCompacted)
    yield inspectionFinding(
      'historyNotCompacted',
      null,
      'the database is filling up, and no regular compaction was found',
    );
}

function* health({ endpoints }: InspectionFacts, member: MatchedMember): Generator<InspectionFinding> {
  const { label, endpoint, role, clientURLs, peerURLs } = member;
  const probed = endpoints.find(({ url }) => clientURLs.map(urlAuthority).includes(urlAuthority(url)));
  if (role === 'learner')
    yield inspectionFinding(
      'learner',
      label,
      `${peerURLs.join(', ')} is a learner${member.started ? '' : ' and has never started'}`,
    );
  if (!member.started) {
    if (role === 'voter')
      yield inspectionFinding('memberUnstarted', label, `${peerURLs.join(', ')} has never started`);
  } else if (endpoint !== undefined) {
    if (!endpoint.isHealthy)
      yield inspectionFinding(
        'memberUnhealthy',
        label,
        `${endpoint.url}: ${endpoint.error?.reason ?? 'no leader'}`,
      );
  } else if (probed?.error?.kind === 'unreachable' || probed?.error?.kind === 'deadline')
    yield inspectionFinding('memberUnhealthy', label, `${probed.url}: ${probed.error.reason}`);
  else {
    const why =
      probed === undefined
        ? 'no advertised URL is usable from here'
        : `${probed.url}: ${probed.error?.reason ?? 'another member answers'}`;
    yield inspectionFinding('memberNotChecked', label, why);
  }
  const local = clientURLs.filter(isLocalOnlyUrl);
  if (local.length > 0 && !peerURLs.every(isLocalOnlyUrl))
    yield inspectionFinding('localUrlAdvertised', label, `advertises ${local.join(', ')}`);
  const bytes = endpoint?.status?.dbSizeBytes;
  const quota = endpoint?.quotaBytes;
  if (bytes && quota && bytes >= thresholds.quota.nearRatio * quota)
    yield inspectionFinding(
      'databaseNearQuota',
      label,
      `the database uses ${formatBytes(bytes)} of ${formatBytes(quota)}`,
    );
}

function* version(
  { authentication }: InspectionFacts,
  { label, endpoint }: MatchedMember,
): Generator<InspectionFinding> {
  const parsed = parseEtcdVersion(endpoint?.version ?? '');
  if (parsed === undefined) return;
  const runs = `etcd ${parsed.text}`;
  if (!isKnownMinor(parsed)) yield inspectionFinding('versionUnsupported', label, `runs ${runs}`);
  if (losesWritesInCrash(parsed))
    yield inspectionFinding('versionUnsafe', label, `${runs} can lose writes in a crash`);
  if (authentication !== 'enabled') return;
  if (divergesWithAuth(parsed))
    yield inspectionFinding('versionUnsafe', label, `${runs} can diverge when authentication is enabled`);
  const fixed = authFixedIn(parsed);
  if (fixed !== undefined)
    yield inspectionFinding('versionAuthBypass', label, `${runs} is affected; the fixes are in ${fixed}`);
}

function* names(member: MatchedMember, members: Members): Generator<InspectionFinding> {
  const { name, label, peerURLs } = member;
  if (!member.started) return;
  const others = members.filter((each) => each !== member);
  const own = hostNames(member, members);
  const configured = etcdSettingValue(member.etcd, 'ETCD_NAME');
  const at = `the member at ${peerURLs.join(', ')}`;
  const memberOnNamedHost = others.find((each) => hostNames(each, members).includes(shortName(name)));
  if (others.some((each) => each.name === name))
    yield inspectionFinding('nameMismatch', label, `${at} has the same name as another member`);
  else if (configured !== undefined && configured !== name)
    yield inspectionFinding('nameMismatch', label, `${at} is configured as ${configured}`);
  else if (own.includes(shortName(name))) return;
  else if (memberOnNamedHost !== undefined)
    yield inspectionFinding(
      'nameMismatch',
      label,
      `${at} is named after the host at ${memberOnNamedHost.peerURLs.join(', ')}`,
    );
  else if (own.length > 0)
    yield inspectionFinding('nameDiffersFromHost', label, `${at} runs on ${own.join(', ')}`);
}

/** The short host names that belong to this member only, from its agent, its URLs and its certificates. */
function hostNames(member: MatchedMember, members: Members): string[] {
  const all = ({ host, peerURLs, clientURLs, clientPorts, peerPorts }: MatchedMember) =>
    [
      ...(host?.hostname ? [host.hostname] : []),
      ...[...peerURLs, ...clientURLs].flatMap((url) => parseHostPort(url)?.host ?? []).filter(isDnsName),
      ...[...clientPorts, ...peerPorts].flatMap(({ certificate }) => certificate?.dns ?? []),
    ].map(shortName);
  const shared = ['localhost', '*', ...members.filter((each) => each !== member).flatMap(all)];
  return [...new Set(all(member))].filter((name) => !shared.includes(name));
}

function shortName(name: string): string {
  return name.toLowerCase().split('.', 1)[0]!;
}
