/**
 * Queries every etcd endpoint and every peer agent, and returns the raw results, including the reason for each failure.
 * Queries run concurrently unless the `light` option is set.
 */
import { type Alarm, type EtcdAdmin, EtcdError, type Member, type MemberStatus } from '@etcd-agent/etcd';
import { ignoreErrors } from '@etcd-agent/platform';
import type { MemberSpec, PeerView } from '@etcd-agent/protocol';
import type { AgentHost, AgentSpecEntry } from '../../../host/agent-host.js';
import type { StoredIdentity } from '../../../host/state/store.js';
import type { BackgroundProbe } from './background-probe.js';
import { type Credentials, type EtcdClients, observeTimeoutMs } from './etcd-clients.js';
import type { FutileQueries } from './futile-queries.js';

export interface EndpointObservation {
  readonly node: string;
  readonly admin: EtcdAdmin | undefined;
  readonly status: MemberStatus | undefined;
  /** The member list from a linearizable read, or undefined if the read failed on this endpoint. */
  readonly list: readonly Member[] | undefined;
  /** This member's local view of the member list. Fetched only while a new member is joining. */
  readonly local: readonly Member[] | undefined;
  /** Whether this node's etcd user has read permission, or undefined if unknown. */
  readonly permitted: boolean | undefined;
  /** Whether a linearizable read succeeded. Set only by a light poll, which reads `list` from the local etcd. */
  readonly reads?: boolean;
  /** Whether the member accepted a request but did not respond in time. */
  readonly timedOut?: boolean;
  /** Error messages from the failed requests, which explain any missing fields. */
  readonly why: string;
  /** The durations of the status request and the linearizable read, even if they failed. Only for the local etcd. */
  readonly responseMs?: number;
  readonly readMs?: number;
  /** When the queries began and ended, on the monotonic clock. */
  readonly fromMs?: number;
  readonly untilMs?: number;
}

export type PeerObservation = { readonly node: string } & (
  | { readonly kind: 'up'; readonly view: PeerView; readonly tookMs?: number }
  | { readonly kind: 'silent'; readonly why: string }
);

export interface ClusterObservation {
  readonly light: boolean;
  readonly endpoints: readonly EndpointObservation[];
  readonly peers: readonly PeerObservation[];
}

export interface ObservationOptions {
  readonly spec: MemberSpec;
  readonly identity: StoredIdentity;
  readonly credentials: Credentials | undefined;
  readonly clients: EtcdClients;
  /** Probes the local etcd in the background while it is unresponsive. */
  readonly question: BackgroundProbe;
  /** If true, also fetch each member's local view of the member list. */
  readonly locally: boolean;
  readonly ownEndpoint: string;
  /** Whether the local etcd is running. If not, no connection is attempted. */
  readonly ownRuns: boolean;
  /**
   * If true, performs a lightweight poll at about half the cost. Only the local etcd is asked for the member list, and
   * the other members are checked with a linearizable read. Requests run sequentially to avoid a CPU spike that would
   * delay etcd's writes. The results can confirm that the cluster is healthy, but the agent must not act on them.
   */
  readonly light: boolean;
  /** If given, the observation does not wait for futile queries. */
  readonly futile?: FutileQueries;
}

export async function observeCluster(
  host: AgentHost,
  options: ObservationOptions,
): Promise<ClusterObservation> {
  const { spec } = options;
  // The local member is timed first. A read on a follower would wait for a stalled leader to run, and so hide the stall.
  const ownFirst = [...spec.agents].sort(
    (a, b) => Number(b.name === spec.node) - Number(a.name === spec.node),
  );
  const observeEndpoints = () =>
    mapAsync(options.light, options.light ? ownFirst : spec.agents, ({ name, clientURLs }) =>
      observeAnyOf(name, name === spec.node ? [options.ownEndpoint] : clientURLs, options, host),
    );
  const [endpoints, peers] = options.light
    ? [await observeEndpoints(), await observePeers(host, options)]
    : await Promise.all([observeEndpoints(), observePeers(host, options)]);
  const ownList = endpoints.find(({ node }) => node === spec.node)?.list;
  return {
    light: options.light,
    endpoints: endpoints.map((each) =>
      each.reads === undefined ? each : { ...each, list: each.reads ? ownList : undefined },
    ),
    peers,
  };
}

/** Queries only the peer agents, not etcd. */
export function observePeers(
  host: Timer & Pick<AgentHost, 'peers'>,
  { spec, identity, light, futile }: Pick<ObservationOptions, 'spec' | 'identity' | 'light' | 'futile'>,
): Promise<readonly PeerObservation[]> {
  const others = spec.agents.filter(({ name }) => name !== spec.node);
  const query = async (peer: AgentSpecEntry): Promise<PeerObservation> => {
    try {
      const [view, tookMs] = await timed(host, () => host.peers.view(peer, identity, observeTimeoutMs));
      futile?.noteView(peer.name, view);
      return { node: peer.name, kind: 'up', view, tookMs };
    } catch (error) {
      futile?.noteFailure('agent', peer.name);
      return { node: peer.name, kind: 'silent', why: (error as Error).message };
    }
  };
  return mapAsync(light, others, (peer) => {
    const response = query(peer);
    return (
      futile?.race('agent', peer.name, response, (why) => ({ node: peer.name, kind: 'silent', why })) ??
      response
    );
  });
}

type Timer = Pick<AgentHost, 'clock' | 'machine'>;

/** Excludes the time in which the agent itself waited for a CPU, which says nothing about etcd. */
async function timed<T>({ clock, machine }: Timer, query: () => Promise<T>): Promise<[T, number]> {
  const nowMs = () => clock.monotonicMs() - machine.ownCpuWaitMs();
  const fromMs = nowMs();
  return [await query(), Math.max(0, nowMs() - fromMs)];
}

async function mapAsync<T, R>(
  sequential: boolean,
  all: readonly T[],
  act: (one: T) => Promise<R>,
): Promise<readonly R[]> {
  if (!sequential) return Promise.all(all.map(act));
  const done: R[] = [];
  for (const one of all) done.push(await act(one));
  return done;
}

/**
 * Tries each of the node's URLs in turn, because after an address change etcd keeps listening on the old address until
 * it is restarted.
 */
async function observeAnyOf(
  node: string,
  [first, ...others]: readonly string[],
  options: ObservationOptions,
  host: Timer,
): Promise<EndpointObservation> {
  const fromMs = host.clock.monotonicMs();
  const response = await observeEndpoint(node, first!, options, host);
  const observation = { ...response, fromMs, untilMs: host.clock.monotonicMs() };
  if (others.length === 0 || observation.status !== undefined) return observation;
  const elsewhere = await observeAnyOf(node, others, options, host);
  return elsewhere.status === undefined ? observation : elsewhere;
}

async function observeEndpoint(
  node: string,
  endpoint: string,
  options: ObservationOptions,
  host: Timer,
): Promise<EndpointObservation> {
  const { credentials, clients, question, spec, locally, ownRuns, light, futile } = options;
  const unobserved = {
    node,
    admin: undefined,
    status: undefined,
    list: undefined,
    local: undefined,
    permitted: undefined,
  };
  if (credentials === undefined) return { ...unobserved, why: 'this node has no etcd certificate' };
  const isOwn = node === spec.node;
  if (isOwn && !ownRuns) {
    question.note('etcd has only just started');
    return { ...unobserved, why: 'etcd is not running' };
  }
  const failures = new Set<string>();
  let refused = false;
  let timedOut = false;
  const orFailure = async <T>(request: Promise<T>): Promise<T | undefined> => {
    try {
      return await request;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      refused ||= error.kind === 'permissionDenied';
      timedOut ||= error.kind === 'deadline';
      if (error.kind === 'unreachable' || error.kind === 'deadline') futile?.noteFailure('etcd', node);
      failures.add(shortened(error.reason));
      return undefined;
    }
  };
  const admin = await orFailure(clients.at(endpoint, credentials));
  if (admin === undefined) return { ...unobserved, why: [...failures].join('; ') };
  const unresponsiveReason = isOwn ? await question.unresponsiveReason(admin) : undefined;
  if (unresponsiveReason !== undefined)
    return {
      ...unobserved,
      admin,
      timedOut: question.timedOut,
      why: shortened(unresponsiveReason),
      responseMs: observeTimeoutMs,
    };
  if (light && !isOwn) {
    const [status, read] = await Promise.all([
      orFailure(admin.status()),
      orFailure(admin.linearizableRead()),
    ]);
    const permitted = refused ? false : read?.permitted;
    return {
      ...unobserved,
      admin,
      status,
      reads: read !== undefined,
      permitted,
      timedOut,
      why: [...failures].join('; '),
    };
  }
  const giveUp = (reason: string): undefined => {
    timedOut = true;
    failures.add(reason);
  };
  const unlessFutile = <T>(request: Promise<T>): Promise<T | undefined> =>
    futile === undefined || isOwn
      ? orFailure(request)
      : futile.race('etcd', node, orFailure(request), giveUp);
  const queryStatus = async (): Promise<MemberStatus> => {
    const response = await admin.status();
    futile?.noteStatus(node, response);
    return response;
  };
  const [[status, responseMs], [list, readMs], local] = await Promise.all([
    timed(host, () => unlessFutile(queryStatus())),
    timed(host, () => unlessFutile(admin.memberList({ linearizable: true }))),
    locally ? unlessFutile(admin.memberList({ linearizable: false })) : undefined,
  ]);
  const permitted = refused ? false : undefined;
  const why = [...failures].join('; ');
  if (isOwn) question.note(status === undefined && !refused ? why : undefined, timedOut);
  return {
    node,
    admin,
    status,
    list,
    local,
    permitted,
    timedOut,
    why,
    ...(isOwn ? { responseMs, readMs } : {}),
  };
}

/** Strips the name resolution and load balancer details that gRPC appends to errors. */
function shortened(message: string): string {
  return message.replace(/ Resolution note:.*$/, '').replace(/,?LB pick: \S+?s(?=,|$)/, '');
}

/**
 * Checks whether the agent's etcd user has read permission. Returns undefined if the check is inconclusive on every
 * member.
 */
export async function readPermission(
  endpoints: readonly EndpointObservation[],
): Promise<boolean | undefined> {
  const refused = endpoints.find(({ permitted }) => permitted === false);
  const known = refused ?? endpoints.find(({ permitted }) => permitted !== undefined);
  if (known !== undefined) return known.permitted;
  return queryServing(endpoints, async (admin) => (await admin.linearizableRead()).permitted);
}

/**
 * Fetches the alarm list from the first member that responds. Use sparingly, because on etcd 3.3 each request is
 * written to the raft log.
 */
export async function readAlarms(endpoints: readonly EndpointObservation[]): Promise<readonly Alarm[]> {
  return (await queryServing(endpoints, (admin) => admin.alarms())) ?? [];
}

/**
 * Queries one member that has just served a read, and all others at once if that fails. The quorum may have been
 * lost since, and a timeout on each member in turn would delay a start.
 */
async function queryServing<T>(
  endpoints: readonly EndpointObservation[],
  query: (admin: EtcdAdmin) => Promise<T>,
): Promise<T | undefined> {
  const serving = endpoints.flatMap(({ admin, list }) => (list === undefined ? [] : (admin ?? [])));
  for (const admins of [serving.slice(0, 1), serving.slice(1)]) {
    const responses = await Promise.all(admins.map((admin) => query(admin).catch(ignoreErrors(EtcdError))));
    const response = responses.find((each) => each !== undefined);
    if (response !== undefined) return response;
  }
  return undefined;
}
