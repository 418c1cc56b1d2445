/** Queries all etcd endpoints directly and in parallel, using the operator certificate. */
import {
  type connectMemberClient,
  EtcdError,
  type EtcdErrorKind,
  type EtcdReader,
  isConnectFailure,
  type Login,
  type Member,
  type MemberStatus,
  type QuorumProbe,
} from '@etcd-agent/etcd';
import { openGrpcClient } from '@etcd-agent/platform';
import { system } from '../../base/system.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { etcdNetwork } from './etcd-network.js';
import type { MemberConnectivity } from './plan/tls-failure.js';
import { watchCommits } from './watch-commits.js';

/** Per-endpoint timeout. Matches etcdctl's default command timeout. */
const endpointMsMax = 5_000;

export interface AdminCredentials {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  readonly login?: Login;
}

export interface EndpointView {
  readonly name: string;
  readonly endpoint: string;
  /** The result of a linearizable read, as in `etcdctl endpoint health`. */
  readonly health:
    | { readonly kind: 'healthy'; readonly tookMs: number }
    | { readonly kind: 'unhealthy'; readonly why: string; readonly error?: EtcdErrorKind };
  readonly status: MemberStatus | undefined;
  /** The error message if the TLS handshake failed. Filled in by `probeCluster`. */
  readonly tlsError?: string | undefined;
  /** Set on every endpoint if no read succeeded, but the cluster still commits writes. Filled in by `probeCluster`. */
  readonly commits?: boolean | undefined;
  /**
   * The error, if the test write failed. The write is attempted only if `probeWrites` is set and the member passed its
   * health check.
   */
  readonly writeError?: Pick<EtcdError, 'kind' | 'reason'> | undefined;
}

export interface ClusterView {
  readonly endpoints: readonly EndpointView[];
  /**
   * etcd's member list, taken from the first endpoint that returns one. The read is linearizable if the cluster has
   * quorum.
   */
  readonly members: readonly Member[] | undefined;
}

/**
 * Timeout for probing a member's previous address during an address change. The timeout is short because that address
 * may no longer exist.
 */
const previousUrlMsMax = 1_000;

/** Creates the client for one endpoint. `probeCluster` closes it. */
export type MemberClientFactory = (
  connection: Parameters<typeof connectMemberClient>[0],
) => ReturnType<typeof connectMemberClient>;

const connectMember: MemberClientFactory = (connection) =>
  etcdNetwork.connectReader(connection, openGrpcClient);

type Endpoint = Pick<NodeAddress, 'name' | 'clientURL' | 'formerClientURL'>;

interface ProbeOptions {
  readonly probeWrites?: boolean;
  readonly connect?: MemberClientFactory | undefined;
  /** Turn this off if the endpoints are not the whole cluster, or if `commits` is not needed. It can take 15 s. */
  readonly watchesCommits?: boolean;
}

export async function probeCluster(
  endpoints: readonly Endpoint[],
  credentials: AdminCredentials,
  deadlineMs = endpointMsMax,
  { probeWrites = false, connect = connectMember, watchesCommits = true }: ProbeOptions = {},
): Promise<ClusterView> {
  const clients = connectClients(endpoints, credentials, deadlineMs, connect);
  try {
    const startedMs = system.clock.monotonicMs();
    const view = await probeClusterWithClients(clients);
    // Attempt a test write only after a successful read has confirmed quorum. Without quorum, an isolated leader could
    // append the write to its Raft log but would be unable to commit it.
    const views = await Promise.all(
      view.endpoints.map(async (each, at) =>
        probeWrites && each.health.kind === 'healthy'
          ? { ...each, writeError: await writeErrorOf(clients[at]!.admin.probeWrite()) }
          : withTlsError(each, credentials),
      ),
    );
    const found = endpoints.map(({ name }) => respondingEndpoint(name, views));
    const members = found.map((each) => ({
      admin: clients[views.indexOf(each)]!.admin,
      probe: probeOf(each),
    }));
    const commits =
      watchesCommits &&
      !members.some(({ probe }) => probe.servesReads) &&
      (await watchCommits(members, startedMs));
    return { ...view, endpoints: commits ? found.map((each) => ({ ...each, commits })) : found };
  } finally {
    for (const { admin } of clients) admin.close();
  }
}

/** Unlike a read, a status request does not wait for a quorum. A member whose address is changing is queried at both. */
export function queryStatuses(
  endpoints: readonly Endpoint[],
  credentials: AdminCredentials,
  deadlineMs: number,
): Promise<{ name: string; response: MemberStatus | EtcdError }[]> {
  const clients = connectClients(endpoints, credentials, deadlineMs, connectMember);
  return Promise.all(
    clients.map(async ({ name, admin }) => {
      try {
        return { name, response: await admin.status() };
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
        return { name, response: error };
      } finally {
        admin.close();
      }
    }),
  );
}

function connectClients(
  endpoints: readonly Endpoint[],
  credentials: AdminCredentials,
  deadlineMs: number,
  connect: MemberClientFactory,
) {
  const clientOf = (name: string, endpoint: string, ms: number) => ({
    name,
    admin: connect({ endpoint, ...credentials, deadlineMs: ms }),
  });
  return endpoints.flatMap(({ name, clientURL, formerClientURL = clientURL }) => [
    clientOf(name, clientURL, deadlineMs),
    ...(formerClientURL === clientURL
      ? []
      : [clientOf(name, formerClientURL, Math.min(deadlineMs, previousUrlMsMax))]),
  ]);
}

function probeOf({ health, status }: EndpointView): QuorumProbe {
  const servesReads = health.kind === 'healthy';
  return { servesReads, timedOut: !servesReads && health.error === 'deadline', status };
}

export function memberConnectivity(endpoints: readonly EndpointView[]): MemberConnectivity[] {
  return endpoints.map(({ name, status, health, tlsError, commits }) => ({
    node: name,
    responds: status !== undefined,
    healthy: health.kind === 'healthy',
    tlsError,
    commits,
  }));
}

/**
 * Sets `tlsError` on the result if the endpoint check failed because of TLS. A certificate rejection can look like a
 * dropped connection, so this repeats the handshake to tell the two apart.
 */
async function withTlsError(view: EndpointView, credentials: AdminCredentials): Promise<EndpointView> {
  const { health, status, endpoint } = view;
  if (health.kind === 'healthy' || status !== undefined) return view;
  if (health.error === 'tls') return { ...view, tlsError: health.why };
  if (health.error !== 'unreachable' || isConnectFailure(health.why)) return view;
  const tlsError = await etcdNetwork.handshakeError(endpoint, credentials);
  return tlsError === undefined ? view : { ...view, tlsError, health: { ...health, why: tlsError } };
}

async function writeErrorOf(probe: Promise<void>): Promise<EndpointView['writeError']> {
  try {
    await probe;
    return undefined;
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    // Permission errors and alarms do not count as write failures. A permission error proves that writes work, because
    // etcd returns it only after committing the request. Alarms are reported separately.
    const { kind, reason } = error;
    return kind === 'permissionDenied' || kind === 'alarmed' ? undefined : { kind, reason };
  }
}

function respondingEndpoint(name: string, views: readonly EndpointView[]): EndpointView {
  const own = views.filter((view) => view.name === name);
  return own.find(({ status }) => status !== undefined) ?? own[0]!;
}

/** Like `probeCluster`, but uses existing clients and leaves them open. */
export async function probeClusterWithClients(
  clients: readonly { readonly name: string; readonly admin: EtcdReader }[],
): Promise<ClusterView> {
  const views = await Promise.all(clients.map(({ name, admin }) => probeEndpoint(name, admin)));
  return {
    endpoints: views,
    members: await memberList(
      views,
      clients.map(({ admin }) => admin),
    ),
  };
}

async function probeEndpoint(name: string, admin: EtcdReader): Promise<EndpointView> {
  const [health, status] = await Promise.all([healthOf(admin), orUndefined(admin.status())]);
  return { name, endpoint: admin.endpoint, health, status };
}

async function healthOf(admin: EtcdReader): Promise<EndpointView['health']> {
  try {
    return { kind: 'healthy', tookMs: (await admin.linearizableRead()).tookMs };
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return { kind: 'unhealthy', why: error.reason, error: error.kind };
  }
}

// Reads the member list. Uses a linearizable read if the cluster has quorum, and falls back to one member's local copy
// otherwise.
async function memberList(
  views: readonly EndpointView[],
  admins: readonly EtcdReader[],
): Promise<readonly Member[] | undefined> {
  const order = views
    .map((view, index) => ({ view, admin: admins[index]! }))
    .filter(({ view }) => view.status !== undefined);
  order.sort(
    (a, b) => Number(a.view.health.kind === 'unhealthy') - Number(b.view.health.kind === 'unhealthy'),
  );
  for (const { view, admin } of order) {
    const members = await orUndefined(admin.memberList({ linearizable: view.health.kind === 'healthy' }));
    if (members !== undefined) return members;
  }
  return undefined;
}

async function orUndefined<T>(promise: Promise<T>): Promise<T | undefined> {
  try {
    return await promise;
  } catch (error) {
    if (error instanceof EtcdError) return undefined;
    throw error;
  }
}
