/**
 * Safety checks (guards) for dangerous healing steps. Each guard is a pure function that returns pass or fail, along
 * with the supporting numbers. In this file, `n` is the total number of voters. `healthy` is the number that just
 * served a linearizable read, not counting the member being changed.
 */

import { type MemberId, quorum } from '@etcd-agent/etcd';
import {
  type Drain,
  drainText,
  formatBytes,
  formatDuration,
  type GuardResultView,
  type WaitCause,
  type WaitRule,
} from '@etcd-agent/protocol';
import type { ClusterFacts, ClusterMember, ObservedState } from '../observed-state.js';
import type { GuardResult } from '../step.js';
import { guardAccess } from './access-rules.js';
import { guardDns } from './dns-rules.js';
import { guardLastCopy } from './last-copy.js';
import { guardFlapping, isRequestedRepair } from './repair-limit.js';

export type KnownClusterFacts = Extract<ClusterFacts, { kind: 'known' }>;

/** Returns the total number of voters and the number of healthy voters. The healthy count excludes member `id`. */
export function voterCountsWithout(
  cluster: KnownClusterFacts,
  id: MemberId | undefined,
): { n: number; healthy: number } {
  const voters = cluster.members.filter(({ role }) => role === 'voter');
  const healthy = voters.filter((voter) => voter.id !== id && cluster.healthy.includes(voter.id));
  return { n: voters.length, healthy: healthy.length };
}

/** Finds this node in the member list by peer URL rather than by member ID. */
export function localMemberEntry(
  { members }: KnownClusterFacts,
  { localNode }: Pick<ObservedState, 'localNode'>,
): ClusterMember | undefined {
  return members.find(({ peerURLs }) => peerURLs.some((url) => localNode.peerURLs.includes(url)));
}

/** Returns the members that are still joining (learners and unstarted members), excluding this node's own member. */
export function otherJoiningMembers(
  cluster: KnownClusterFacts,
  { localNode }: Pick<ObservedState, 'localNode'>,
): readonly ClusterMember[] {
  return cluster.members.filter(
    ({ started, role, peerURLs }) =>
      (!started || role === 'learner') && !peerURLs.some((url) => localNode.peerURLs.includes(url)),
  );
}

/**
 * Returns the drain that must end before member `id` is taken out of service. A drain delays nothing that could bring
 * service back: neither the repair of a member that is not serving, nor any work during an alarm.
 */
export function blockingDrain(cluster: ClusterFacts, id: MemberId): Drain | undefined {
  const isInService = cluster.kind === 'known' && cluster.healthy.includes(id) && cluster.alarms.length === 0;
  return isInService ? cluster.drain : undefined;
}

/** Checks that a member can be stopped or removed. The other voters must have quorum both before and after the removal. */
export function guardQuorumWithout(cluster: KnownClusterFacts, id: MemberId): GuardResult {
  const entry = cluster.members.find((member) => member.id === id);
  const serving = cluster.healthy.filter((each) => !cluster.defragmenting?.includes(each));
  const { n, healthy } = voterCountsWithout({ ...cluster, healthy: serving }, id);
  if (entry !== undefined && entry.role === 'learner') {
    return view('quorum', healthy >= quorum(n), `${healthy} of ${n} voters healthy, ${quorum(n)} needed`);
  }
  const most = Math.max(quorum(n), n > 1 ? quorum(n - 1) : 1);
  const drain = blockingDrain(cluster, id);
  const isCounted = cluster.members.some(
    (each) => each.node === drain?.node && each.id !== id && serving.includes(each.id),
  );
  if (drain !== undefined && isCounted && healthy === most) return view('otherWork', false, drainText(drain));
  return view(
    'quorum',
    n >= 3 && healthy >= most,
    n < 3
      ? `at least three voters are needed to take one out of service, but the cluster has ${n}`
      : `without this member, ${healthy} of ${n} voters would be healthy, and a quorum needs ${most}`,
  );
}

/**
 * Checks that a member can be added safely. In particular, adding a voter directly to a single-voter cluster would
 * cause a deadlock. The cluster would have no quorum until the new voter started, but the new voter needs quorum to
 * read the member list before it can start.
 */
export function guardMemberAdd(
  cluster: KnownClusterFacts,
  observed: ObservedState,
  oldId: MemberId,
): readonly GuardResult[] {
  const { n, healthy } = voterCountsWithout(cluster, undefined);
  const needed = observed.localNode.learners ? quorum(n) : quorum(n + 1);
  const joining = otherJoiningMembers(cluster, observed);
  return [
    view(
      'oldEntryGone',
      !cluster.members.some(({ id }) => id === oldId),
      `member ${oldId} ${cluster.members.some(({ id }) => id === oldId) ? 'is still listed' : 'has been removed'}`,
    ),
    view('quorum', healthy >= needed, `${healthy} of ${n} voters healthy, ${needed} needed`),
    guardFreeSpace(observed, cluster),
    inFlight(joining),
  ];
}

/** Checks that the cluster has quorum both before and after the promotion. */
export function guardPromote(cluster: KnownClusterFacts, id: MemberId): GuardResult {
  const { n, healthy } = voterCountsWithout(cluster, id);
  return view(
    'quorum',
    healthy >= quorum(n) && healthy + 1 >= quorum(n + 1),
    `${healthy} of ${n} voters healthy, ${Math.max(quorum(n), quorum(n + 1) - 1)} needed`,
  );
}

export interface Replacement {
  /** The rule that the repair is recorded under. */
  readonly rule: WaitRule;
  readonly oldId: MemberId;
  /** See `RejoinEvidence.alarmed`. */
  readonly alarmed: boolean;
}

/**
 * The guards that every replacement passes. They cover the loss of data or quorum, and every known problem that would
 * block a repair halfway through.
 */
export function repairStartGuards(observed: ObservedState, replacement: Replacement): readonly GuardResult[] {
  const { localNode, policy, cluster, watchedMs, service } = observed;
  const { oldId, alarmed } = replacement;
  const guards: GuardResult[] = [
    unlessRequested(replacement, guardMode(observed)),
    ...(isManualJoinWaiting(observed) ? [] : [guardPause(observed)]),
    view(
      'wanted',
      localNode.removedBy === undefined,
      localNode.removedBy ?? 'this node is configured as a cluster member',
    ),
    view(
      'watched',
      watchedMs >= policy.watchMs,
      `this agent has monitored the cluster for ${formatDuration(watchedMs)} (${formatDuration(policy.watchMs)} required)`,
    ),
    unlessRequested(replacement, guardFlapping(observed)),
    view('certificate', localNode.certificate.usable, localNode.certificate.why),
    guardAccess(observed),
    ...guardDns(observed),
    view(
      'address',
      localNode.addressHere,
      `${localNode.peerURLs.join(', ')} is ${localNode.addressHere ? 'an' : 'not an'} address of this host`,
    ),
    view(
      'service',
      service.kind !== 'missing' && service.kind !== 'masked',
      `the etcd service is ${service.kind}`,
    ),
    view(
      'files',
      observed.files.kind !== 'lost',
      observed.files.kind === 'lost'
        ? observed.files.why
        : 'the etcd configuration and TLS files can be written',
    ),
  ];
  guards.push(
    view(
      'journalRoom',
      localNode.stateBytes >= journalBytesMin,
      `${formatBytes(localNode.stateBytes)} free in the agent's state directory, ${formatBytes(journalBytesMin)} needed to record repair progress`,
    ),
  );
  const unmounted = observed.data.walDisk?.unmounted;
  if (unmounted !== undefined) guards.push(view('otherDisk', false, unmounted));
  guards.push(...guardQuarantine(observed));
  if (cluster.kind === 'unknown') return [...guards, view('quorum', false, cluster.why)];
  return [
    ...guards,
    unlessRequested(replacement, guardLastCopy(observed)),
    guardFreeSpace(observed, cluster),
    inFlight(otherJoiningMembers(cluster, observed)),
    ...(cluster.members.some(({ id }) => id === oldId) ? [guardQuorumWithout(cluster, oldId)] : []),
    ...(alarmed ? [] : [guardMemberReAdd(observed, cluster, oldId)]),
  ];
}

/** A removed member cannot rejoin until its data has been moved aside. */
export function guardQuarantine({ data }: ObservedState): GuardResult[] {
  return data.moveBlocker === undefined ? [] : [view('dataImmovable', false, data.moveBlocker)];
}

/**
 * Checks that there is enough disk space to receive the leader's database. In etcd 3.3 through 3.7, the leader sends
 * the entire file, including free pages. The receiving member renames the file into place, so it needs space for only
 * one copy. The check runs before every join attempt, because data from failed attempts stays on the same disk.
 */
export function guardFreeSpace(
  { localNode, data }: ObservedState,
  { leaderDbBytes }: KnownClusterFacts,
): GuardResult {
  if (data.walDisk !== undefined && data.walDisk.freeBytes < freeSpaceBytesMin)
    return view(
      'room',
      false,
      `${formatBytes(data.walDisk.freeBytes)} free on the WAL disk, ${formatBytes(freeSpaceBytesMin)} needed for a new WAL`,
    );
  const requiredBytes = leaderDbBytes + freeSpaceBytesMin;
  return view(
    'room',
    localNode.freeBytes >= requiredBytes,
    `${formatBytes(localNode.freeBytes)} of disk space free, ${formatBytes(requiredBytes)} needed for a new copy of the data`,
  );
}

/**
 * Free disk space needed for the repair journal, event log and healing state. The agent writes these files repeatedly
 * during a repair.
 */
const journalBytesMin = 4 * 1024 * 1024;
/** Free space that a new member needs in addition to its database, mainly for two 64 MiB WAL segments. */
const freeSpaceBytesMin = 160 * 1024 * 1024;

/** An operator's request outranks the automation's own limits. Never apply this to a quorum guard. */
export function unlessRequested(repair: { readonly rule: string }, result: GuardResult): GuardResult {
  if (result.ok || !isRequestedRepair(repair)) return result;
  return view(result.guard, true, "this check does not apply to an operator's request");
}

export function guardMode({ policy }: ObservedState): GuardResult {
  return policy.mode === 'heal'
    ? view('mode', true, 'healing is on')
    : view('mode', false, 'healing.mode is watch, so problems are reported but not repaired');
}

/** Whether an operator has removed, wiped and added this member with etcdctl, and is now starting etcd. */
export function isManualJoinWaiting(observed: ObservedState): boolean {
  const { cluster, service, durations } = observed;
  if (cluster.kind === 'unknown' || durations.removed === undefined || durations.dataGone === undefined)
    return false;
  return service.isStartWaiting === true && localMemberEntry(cluster, observed)?.started === false;
}

export function guardPause({ pause }: ObservedState): GuardResult {
  return view(
    'notPaused',
    pause === undefined,
    pause === undefined ? 'not paused' : `paused until ${pause.until} by ${pause.by}: ${pause.reason}`,
  );
}

/**
 * Checks whether etcd will allow the member to be added back after it is removed. Older etcd versions accept a new
 * member only if every voter is connected. A disconnected voter is ignored if it is also about to be replaced, because
 * it will be removed before this member is added back.
 */
export function guardMemberReAdd(
  { localNode, peers }: ObservedState,
  cluster: KnownClusterFacts,
  oldId: MemberId,
): GuardResult {
  if (!localNode.learners && cluster.members.length === 1 && cluster.members[0]?.id !== oldId)
    return view(
      'forecast',
      false,
      'etcd 3.3 has no learners, so a cluster of one member cannot grow safely; save a snapshot and restore it',
    );
  if (localNode.addNeeds === 'quorum')
    return view('forecast', true, 'this etcd version only needs quorum to add a member');
  // Ignore any member that an operator added manually for this node, because the repair will start that member.
  const missing = cluster.members.filter(
    ({ role, id, node }) =>
      role === 'voter' && id !== oldId && node !== localNode.node && !cluster.healthy.includes(id),
  );
  const blockers = missing.filter(({ node }) => {
    const peer = peers.find((each) => each.node === node);
    return !(peer?.kind === 'up' && peer.view.intent !== 'none' && !peer.view.paused);
  });
  const names = blockers.map(({ node, id }) => node || id).join(', ');
  // Suggest a removal command for each member. Fall back to etcdctl if the member's node is unknown, because
  // `coordinator member remove` requires a node name.
  const commands = blockers.map(({ node, id }) =>
    node === ''
      ? `eval "$(coordinator env)"; etcdctl member remove ${id}`
      : `coordinator member remove ${node}`,
  );
  return view(
    'forecast',
    blockers.length === 0,
    blockers.length === 0
      ? 'the member can be added back'
      : `this etcd version cannot add a member while ${names} ${blockers.length === 1 ? 'is' : 'are'} not connected; if the outage is permanent, run: ${commands.join('; ')}`,
  );
}

/** Safety checks whose failures normally clear without intervention. */
const passing: readonly WaitCause[] = ['quorum', 'forecast', 'nothingInFlight', 'watched'];

/** Returns true if all of the failed checks are transient and need no operator action. */
export function areGuardsTransient(failed: readonly GuardResult[]): boolean {
  return failed.every(({ guard }) => passing.includes(guard));
}

/** Selects the failed guard to report, preferring one that needs operator action. */
export function guardFailureCause(failed: readonly GuardResult[]): WaitCause {
  return (failed.find(({ guard }) => !passing.includes(guard)) ?? failed[0])?.guard ?? 'quorum';
}

/** Describes a member that can never start, usually because of a typo in `etcdctl member add`. */
export function describeStray({ id, node, started, peerURLs }: ClusterMember): string | undefined {
  if (node !== '' || started) return undefined;
  return `${id} has the peer URL ${peerURLs.join()}, which belongs to no node; to remove it: eval "$(coordinator env)"; etcdctl member remove ${id}`;
}

function inFlight(joining: readonly ClusterMember[]): GuardResult {
  const names = joining
    .map((member) => describeStray(member) ?? `${member.node || member.id} (${member.role})`)
    .join(', ');
  return view(
    'nothingInFlight',
    joining.length === 0,
    joining.length === 0 ? 'no other member is joining' : `another member is joining: ${names}`,
  );
}

export function failedGuards<G extends GuardResultView>(guards: readonly G[]): readonly G[] {
  return guards.filter(({ ok }) => !ok);
}

function view(guard: WaitCause, ok: boolean, reason: string): GuardResult {
  return { guard, ok, reason };
}
