/** Reduces a poll of the healing loop to what the outage trackers need. Times are monotonic. */
import { isTlsFailure, quorum } from '@etcd-agent/etcd';
import type {
  ClusterObservation,
  EndpointObservation,
} from '../../../heal/observe/cluster/observe-cluster.js';
import { hasEtcdProcess, localMemberId } from '../../../heal/plan/conditions.js';
import type { ObservedState } from '../../../heal/plan/observed-state.js';
import type { NamedCause } from './outage-cause.js';

export interface Probe {
  readonly node: string;
  /** `unclear` says nothing about the member, as when the agent itself was slow or rejected. */
  readonly result: 'served' | 'failed' | 'timedOut' | 'unclear';
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface OwnSample extends Probe {
  /** The last time at which a failing member is known not to have served. */
  readonly stillDownMs: number;
  readonly revision: string | undefined;
  /** The cause that the poll suggests, if the member failed. */
  readonly sign: NamedCause;
}

/** A request that outlasts its timeout of 2 s by this much was delayed in the agent. */
const requestMsMax = 3_500;

export function ownSample(
  own: EndpointObservation,
  observation: ClusterObservation,
  observed: ObservedState,
): OwnSample {
  const probe = probeOf(own);
  const alarm = /NOSPACE|CORRUPT/.exec(own.status?.errors.join() ?? '')?.[0];
  if (alarm !== undefined)
    return {
      ...probe,
      result: 'failed',
      stillDownMs: probe.fromMs,
      revision: undefined,
      sign: { cause: 'alarm', detail: alarm },
    };
  // A light poll queries the members in turn, so it can last as long as a short outage of the cluster.
  let stillDownMs = probe.fromMs;
  for (const { result, fromMs } of observation.endpoints.map(probeOf)) {
    if (result !== 'timedOut') break;
    stillDownMs = Math.max(stillDownMs, fromMs);
  }
  return { ...probe, stillDownMs, revision: own.status?.revision, sign: signOf(own, observation, observed) };
}

/** A peer counts as failed only if its agent is unreachable too. Otherwise, that agent knows better. */
export function peerProbes({ endpoints, peers }: ClusterObservation): Probe[] {
  return peers.flatMap(({ node, kind }): Probe | [] => {
    const endpoint = endpoints.find((each) => each.node === node);
    if (endpoint === undefined) return [];
    const probe = probeOf(endpoint);
    const isSilent = kind === 'silent' && endpoint.status === undefined;
    return isSilent || probe.result === 'served' ? probe : { ...probe, result: 'unclear' };
  });
}

function probeOf(endpoint: EndpointObservation): Probe {
  const { node, reads, list, permitted, timedOut, why, fromMs = 0, untilMs = 0 } = endpoint;
  const times = { node, fromMs, untilMs };
  if (reads ?? list !== undefined) return { ...times, result: 'served' };
  const isRejected = permitted === false || isTlsFailure(why);
  if (isRejected || untilMs - fromMs > requestMsMax) return { ...times, result: 'unclear' };
  return { ...times, result: timedOut ? 'timedOut' : 'failed' };
}

function signOf(
  own: EndpointObservation,
  { endpoints, peers }: ClusterObservation,
  { data, latency, localNode, service }: ObservedState,
): NamedCause {
  if (data.busy.startsWith('db.tmp')) return { cause: 'defrag', detail: '' };
  if (!localNode.addressHere) return { cause: 'wrongAddress', detail: '' };
  const responding = endpoints.filter(({ status }) => status !== undefined).map(({ node }) => node);
  const others = peers.filter(({ node }) => !localNode.removed.includes(node));
  const reached = others.filter(({ kind }) => kind === 'up');
  if (own.status !== undefined && others.length > 0) {
    if (reached.length === 0 && responding.length === 1) return { cause: 'cutOff', detail: '' };
    const allRespond = reached.every(({ node }) => responding.includes(node));
    if (own.status.leader === 'none' && allRespond && reached.length + 1 >= quorum(others.length + 1))
      return { cause: 'peerTraffic', detail: '' };
  }
  const { cpuPressure, ioPressure } = latency.own.figures;
  const pressure =
    typeof cpuPressure === 'number' && typeof ioPressure === 'number'
      ? [`CPU pressure ${Math.round(cpuPressure)}%, I/O pressure ${Math.round(ioPressure)}%`]
      : [];
  if (own.status === undefined && hasEtcdProcess({ service }))
    return { cause: 'unresponsive', detail: pressure.join() };
  const symptom = own.status === undefined ? 'etcd did not respond' : 'reads failed';
  return { cause: 'unknown', detail: [symptom, ...pressure].join('; ') };
}

/**
 * Returns undefined if the member list is unknown or lacks this member. After its removal from a cluster of three, the
 * member's own exit would otherwise count as the loss of one of two voters.
 */
export function voterCount(observed: ObservedState): number | undefined {
  const { cluster } = observed;
  if (cluster.kind !== 'known' || !cluster.members.some(({ id }) => id === localMemberId(observed)))
    return undefined;
  return Math.max(1, cluster.members.filter(({ role }) => role === 'voter').length);
}
