/** Judges the members and the cluster from one round of queries. */
import { countVoters, trackQuorum, type VoterCounts } from '@etcd-agent/etcd';
import type { MemberProbe } from './facts.js';

export interface MemberHealth {
  readonly node: string;
  readonly endpoint: string;
  readonly health: 'healthy' | 'unhealthy' | 'unreachable';
  readonly role: 'leader' | 'follower' | 'learner' | null;
  readonly version: string | null;
  /** Why the member is not healthy. */
  readonly reason: string | null;
}

export interface ClusterHealth extends VoterCounts {
  /** `unreachable` and `tlsFailure` mean that no member responded, so this host cannot see the cluster's state. */
  readonly health: 'healthy' | 'degraded' | 'readsTimeOut' | 'noQuorum' | 'unreachable' | 'tlsFailure';
  readonly alarms: readonly string[];
  readonly members: readonly MemberHealth[];
}

export function clusterHealth(probes: readonly MemberProbe[]): ClusterHealth {
  const members = probes.map(memberHealth);
  // etcd's list also has the voters that are missing from the spec, and omits the nodes that have not joined yet.
  const listed = (probes.find(({ servesReads }) => servesReads) ?? probes.find(isMemberResponding))?.members;
  const entries = listed?.map(({ name, role }) => ({
    role,
    health: members.find(({ node }) => node === name)?.health ?? 'unreachable',
  }));
  const counts = countVoters(
    probes.length,
    entries ?? members.map(({ role, health }) => ({ role: role ?? 'voter', health })),
  );
  const alarms = [...new Set(probes.flatMap((probe) => probe.alarms))];
  const isWhole =
    counts.healthy === counts.voters && alarms.length === 0 && probes.every(({ servesReads }) => servesReads);
  return { health: isWhole ? 'healthy' : impairment(probes), ...counts, alarms, members };
}

export function isMemberResponding({ status, servesReads, members }: MemberProbe): boolean {
  return servesReads || status !== undefined || members !== undefined;
}

function impairment(probes: readonly MemberProbe[]): ClusterHealth['health'] {
  // A linearizable read needs a quorum, so one member that serves reads is proof of it.
  if (probes.some(({ servesReads }) => servesReads)) return 'degraded';
  if (!probes.some(isMemberResponding))
    return probes.some(({ failure }) => failure?.kind === 'tls') ? 'tlsFailure' : 'unreachable';
  const timed = probes.map((probe) => ({ ...probe, timedOut: probe.failure?.kind === 'deadline' }));
  return trackQuorum(undefined, timed, 0).state === 'lost' ? 'noQuorum' : 'readsTimeOut';
}

export function memberHealth(probe: MemberProbe): MemberHealth {
  const { node, endpoint, status, servesReads, failure } = probe;
  const known = { node, endpoint, role: roleOf(probe), version: status?.version ?? null };
  if (servesReads) return { ...known, health: 'healthy', reason: null };
  const reason = status?.leader === 'none' ? 'it has no leader' : (failure?.reason ?? null);
  return { ...known, health: isMemberResponding(probe) ? 'unhealthy' : 'unreachable', reason };
}

function roleOf({ status }: MemberProbe): MemberHealth['role'] {
  if (status === undefined) return null;
  if (status.isLearner) return 'learner';
  if (status.leader === 'none') return null;
  return status.leader === status.memberId ? 'leader' : 'follower';
}
