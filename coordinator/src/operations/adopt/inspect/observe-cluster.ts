/** Observes a cluster as an ordinary client: the given endpoints first, then the URLs in the member list. */

import {
  type Alarm,
  alarmsInStatus,
  EtcdError,
  effectiveQuota,
  isAtLeast,
  isHistoryCheckDue,
  isHistoryUncompacted,
  parseEtcdVersion,
  singleKeyRange,
} from '@etcd-agent/etcd';
import { splitCertificates } from '@etcd-agent/pki';
import { probeAnonymousTls } from '@etcd-agent/platform';
import { unmanagedEtcdctlCommand } from '../../../base/advice/adoption/unmanaged-etcdctl.js';
import { expiredWithoutStateAdvice, refusalAdvice } from '../../../base/advice/refusals.js';
import { Failure, type Remedy } from '../../../base/failure.js';
import { httpGetForeignEndpoint, openForeignClient, readV2Store } from '../connect/client.js';
import { type ForeignConnection, normalizeEndpoint } from '../connect/connection.js';
import { summarizeCertificate } from './certificate-facts.js';
import type { ClusterFacts, EndpointFacts, TlsPortFacts } from './plan/facts.js';
import { isLocalOnlyUrl, parseHostPort } from './plan/match-members.js';
import { startTimeIn } from './plan/separate-servers.js';

/** Throws Failure if no given endpoint returns the member list, or if the password is wrong. */
export async function observeCluster(
  connection: ForeignConnection,
  timeoutMs: number,
): Promise<ClusterFacts> {
  const observe = (urls: readonly string[]) =>
    Promise.all(urls.map((url) => observeEndpoint(url, connection, timeoutMs)));
  const given = await observe(connection.endpoints);
  const { clusterId, members } = chooseCluster(given, connection);

  // An advertised loopback URL means this host, which is the member's host only if the whole cluster is local.
  const isLocal =
    members.every(({ peerURLs }) => peerURLs.every(isLocalOnlyUrl)) &&
    connection.endpoints.some(isLocalOnlyUrl);
  const usable = (urls: readonly string[]) =>
    [...new Set(urls.flatMap((url) => normalizeEndpoint(url) ?? []))].filter(
      (url) => isLocal || !isLocalOnlyUrl(url),
    );
  // Never send a password in plaintext unless the operator already chose to.
  const mayUseHttp =
    connection.login === undefined || connection.endpoints.some((url) => url.startsWith('http:'));
  const advertised = usable(members.flatMap(({ clientURLs }) => clientURLs)).filter(
    (url) => !connection.endpoints.includes(url) && (mayUseHttp || url.startsWith('https:')),
  );
  const tlsUrls = [
    ...connection.endpoints,
    ...advertised,
    ...usable(members.flatMap(({ peerURLs }) => peerURLs)),
  ].filter((url) => url.startsWith('https:'));
  const [discovered, ports] = await Promise.all([
    observe(advertised),
    Promise.all(tlsUrls.map((url) => observePort(url, connection, timeoutMs))),
  ]);

  const endpoints = [...given, ...discovered];
  const own = endpoints.filter((each) => each.clusterId === clusterId);
  const best =
    own.find((each) => each.isHealthy && each.members !== null) ?? own.find((each) => each.members !== null)!;
  const client = openForeignClient(best.url, connection, timeoutMs);
  // The alarm list goes through raft, so it is requested only from versions whose status does not include alarms.
  const reporting = own.filter(({ status }) =>
    isAtLeast(parseEtcdVersion(status?.version ?? '') ?? parseEtcdVersion('0.0.0')!, '3.4.0'),
  );
  const authQuery = best.isHealthy ? orError(client.isAuthEnabled()) : null;
  const quotaBytes = best.quotaBytes ?? effectiveQuota({});
  const [isAuthEnabled, users, alarms, stores, isUncompacted, stackedMembers] = await Promise.all([
    authQuery,
    // The user queries also go through raft, so they are sent only if users have an effect.
    authQuery?.then((isEnabled) => (isEnabled === true ? orError(client.users()) : null)) ?? null,
    reporting.length > 0
      ? alarmsIn(reporting)
      : best.isHealthy && best.status !== null
        ? orError(client.alarms())
        : null,
    Promise.all(own.map(({ url }) => readV2Store(url, connection, timeoutMs))),
    best.status !== null &&
      isHistoryCheckDue(best.status, quotaBytes) &&
      orError(
        isHistoryUncompacted((range, revision) =>
          client.range({ ...range, revision, countOnly: true, serializable: true }),
        ),
      ),
    orError(findStackedMembers(client, members)),
  ]).finally(() => client.close());
  const served = stores.find((store) => store.kind === 'served');
  return {
    clusterId,
    members,
    endpoints,
    ports,
    alarms: alarms instanceof EtcdError ? null : alarms,
    isHistoryUncompacted: isUncompacted === true,
    stackedMembers: stackedMembers instanceof EtcdError ? [] : stackedMembers,
    etcdctlVariables: connection.etcdctlVariables,
    authentication: isAuthEnabled === true ? 'enabled' : isAuthEnabled === false ? 'disabled' : 'unknown',
    users: users instanceof EtcdError ? null : users,
    v2: {
      api: served ? 'enabled' : stores.every(({ kind }) => kind === 'disabled') ? 'disabled' : 'unknown',
      keys: served?.keys ?? null,
    },
  };
}

/** kubeadm names a member after its node, and the kubelet mirrors each static pod as `NAME-NODE`. */
async function findStackedMembers(
  client: ReturnType<typeof openForeignClient>,
  members: ClusterFacts['members'],
): Promise<string[]> {
  const hasPod = async (name: string): Promise<boolean> => {
    const key = singleKeyRange(Buffer.from(`/registry/pods/kube-system/${name}`));
    return (await client.range({ ...key, countOnly: true, serializable: true })).count > 0;
  };
  const stacked: string[] = [];
  for (const { name } of members)
    if ((await hasPod(`etcd-${name}`)) && (await hasPod(`kube-apiserver-${name}`))) stacked.push(name);
  return stacked;
}

/** Chooses the cluster that most endpoints belong to; in a tie, the first. Prefers a healthy member's list. */
function chooseCluster(
  given: readonly EndpointFacts[],
  connection: ForeignConnection,
): Pick<ClusterFacts, 'clusterId' | 'members'> {
  const where = given.flatMap(({ url, error }) => (error === null ? [] : `${url}: ${error.reason}`));
  if (given.some(({ error }) => error !== null && isBadLogin(error)))
    throw new Failure({
      exit: 'identity',
      what: 'etcd rejected the user name or password',
      where,
      ...inspectDeniedAdvice(),
    });
  const votes = ({ clusterId }: EndpointFacts) => given.filter((each) => each.clusterId === clusterId).length;
  const listing = given.filter(({ members }) => members !== null);
  const [first] = listing.toSorted((a, b) => votes(b) - votes(a));
  const chosen = listing.find((each) => each.clusterId === first?.clusterId && each.isHealthy) ?? first;
  if (chosen !== undefined) return { clusterId: chosen.clusterId!, members: chosen.members! };
  const what = 'cannot read the member list from any endpoint';
  const has = (kind: string) => given.some(({ error }) => error?.kind === kind);
  if (has('noLeader'))
    throw new Failure({
      exit: 'noQuorum',
      what,
      where,
      cause: 'quorum is lost, and etcd cannot check a password without it',
      next: 'start the stopped members, or pass the certificate of an etcd user with --cert FILE --key FILE',
    });
  if (has('permissionDenied')) throw new Failure({ exit: 'identity', what, where, ...inspectDeniedAdvice() });
  if (has('tls')) {
    const { cause, next } = refusalAdvice.inspectTlsFails();
    throw new Failure({
      exit: 'identity',
      what,
      where,
      cause,
      next: `${next}\n${expiredWithoutStateAdvice}`,
    });
  }
  throw new Failure({
    exit: 'unreachable',
    what,
    where,
    cause:
      'etcd is down, the URL is not the client URL of a voter, or the port requires TLS or a client certificate',
    next: `check the same options with: ${unmanagedEtcdctlCommand(connection, 'member list')}\n${expiredWithoutStateAdvice}`,
  });
}

async function observePort(
  url: string,
  { tls }: ForeignConnection,
  timeoutMs: number,
): Promise<TlsPortFacts> {
  const { host, port } = parseHostPort(url)!;
  const { certificate, clientCertificate } = await probeAnonymousTls(host, port, timeoutMs);
  const facts =
    certificate === undefined
      ? null
      : summarizeCertificate(certificate, knownAuthorities(tls.ca), new Date());
  return { url, certificate: facts, clientCertificate };
}

function knownAuthorities(bundle = ''): string[] {
  try {
    return splitCertificates(bundle);
  } catch {
    // Without a bundle that the strict parser accepts, issuers are compared by name.
    return [];
  }
}

function alarmsIn(endpoints: readonly EndpointFacts[]): Alarm[] {
  const alarms = endpoints.flatMap(({ status }) => (status === null ? [] : alarmsInStatus(status)));
  return [...new Map(alarms.map((alarm) => [`${alarm.memberId} ${alarm.type}`, alarm])).values()];
}

function inspectDeniedAdvice(): Remedy {
  return {
    cause: 'authentication is enabled, and the credentials are missing or wrong',
    next: 'pass --user NAME with its password, or the certificate of an etcd user with --cert FILE --key FILE',
  };
}

/** The key that `etcdctl endpoint health` reads. It need not exist. */
const healthQuery = { ...singleKeyRange(Buffer.from('health')), countOnly: true };

/**
 * Queries one client URL. Reports failures in the result instead of rejecting.
 *
 * Apart from a password login, none of these requests is written to the raft log.
 */
async function observeEndpoint(
  url: string,
  connection: ForeignConnection,
  timeoutMs: number,
): Promise<EndpointFacts> {
  const client = openForeignClient(url, connection, timeoutMs);
  const text = (path: string) =>
    httpGetForeignEndpoint(url + path, connection, timeoutMs).then(
      ({ body }) => body,
      () => '',
    );
  const [status, list, read, metrics] = await Promise.all([
    orError(client.status()),
    orError(client.memberList()),
    orError(client.range(healthQuery)),
    text('/metrics'),
  ]).finally(() => client.close());
  const known = status instanceof EtcdError ? null : status;
  const listed = list instanceof EtcdError ? null : list;
  // etcd confirms quorum before it checks permissions, so a denied read also proves health.
  const hasRead = !(read instanceof EtcdError) || read.kind === 'permissionDenied';
  const isHealthy = known?.isLearner ? known.leader !== 'none' : hasRead;
  const errors = [list, status, read].filter((each) => each instanceof EtcdError);
  // A password login requires quorum. Without a leader, it times out like a request to an unreachable member.
  if (listed === null && /^etcd_server_has_leader 0$/m.test(metrics))
    errors.unshift(new EtcdError('noLeader', url, 'the member is running but has no leader'));
  const error = errors.find(isBadLogin) ?? (listed !== null && isHealthy ? undefined : errors[0]);
  const version = known?.version ?? (listed && /"etcdserver":"([^"]+)"/.exec(await text('/version'))?.[1]);
  return {
    url,
    isGiven: connection.endpoints.includes(url),
    clusterId: (listed ?? known)?.clusterId ?? null,
    memberId: (listed ?? known)?.memberId ?? null,
    version: version ?? null,
    status: known,
    members: listed?.members ?? null,
    isHealthy,
    error: error === undefined ? null : { kind: error.kind, reason: error.reason },
    quotaBytes: Math.max(0, Number(/^etcd_server_quota_backend_bytes (\S+)$/m.exec(metrics)?.[1])) || null,
    startTime: startTimeIn(metrics),
    compactions: Number(
      /^etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds_count (\S+)$/m.exec(metrics)?.[1] ??
        0,
    ),
  };
}

function isBadLogin({ reason }: { readonly reason: string }): boolean {
  return /authentication failed|no password user/.test(reason);
}

function orError<T>(call: Promise<T>): Promise<T | EtcdError> {
  return call.catch((error: unknown) => {
    if (error instanceof EtcdError) return error;
    throw error;
  });
}
