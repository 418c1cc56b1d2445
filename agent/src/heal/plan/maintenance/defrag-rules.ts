/**
 * Decides when the agent defragments a member: its own or, during a NOSPACE alarm, one whose agent is unreachable.
 *
 * The cluster lock cannot be acquired during a NOSPACE alarm, so it does not provide the mutual exclusion. Instead, an
 * agent publishes `defragmenting` in its peer view, observes all peers again, and proceeds only if this rule still
 * returns the step. If two agents do this concurrently, at least one sees the other and yields.
 *
 * Without an alarm, every member and every agent must be present. During NOSPACE, writes have already stopped, so a
 * missing member or agent only delays defragmentation.
 */
import {
  defragBytesNeeded,
  defragDefect,
  defragMsMax,
  isDefragPauseNoticeable,
  laggingMembers,
  quorum,
} from '@etcd-agent/etcd';
import {
  drainText,
  formatBytes,
  formatDuration,
  sortSlowMembersLast,
  type WaitCause,
} from '@etcd-agent/protocol';
import { blockingDrain, otherJoiningMembers } from '../guards/guards.js';
import {
  describePatroniRisk,
  type MemberDbSize,
  reclaimableBytes,
  significantChangeBytes,
} from '../maintenance-facts.js';
import type { ObservedState } from '../observed-state.js';
import { type HealOutcome, noAction, reportOutcome, stepOutcome } from '../step.js';
import { isFirstHealthyVoter } from './cluster-rules.js';
import { type MaintenanceScope, maintenanceScope, unreachableAgentScopes } from './maintenance-scope.js';
import { formatMaintenanceWindow, isWindowOpen } from './maintenance-window.js';

/** The delay after a failed or ineffective attempt. It doubles with each further one. */
const backoffMs = 30_000;
/** The longest backoff, and the minimum interval between routine defragmentations of one member. */
const intervalMs = 60 * 60_000;
/**
 * During an alarm, etcd's in-use size may not reflect a compaction by another component. An ineffective attempt is
 * therefore repeated after this time even if nothing appears to have changed.
 */
const blindRetryMs = 10 * 60_000;
/**
 * During an alarm, how long defragmentation waits for a repair that has removed its member. The wait is limited because
 * the repair may itself be waiting for a smaller database.
 */
const repairMs = 2 * 60_000;
/**
 * During an alarm, how long defragmentation waits for an unhealthy member or an unreachable agent. It covers a restart,
 * and exceeds the time within which an agent may still act on an earlier observation.
 */
const absenceMs = 10_000;
/** How long the leader waits for a follower to join the queue. An idle agent polls every 5 s. */
const followersMs = 12_000;

type DefragNeed = 'routine' | 'nearQuota' | 'noSpace';
type Blocker = readonly [cause: WaitCause, reason: string] | undefined;

export function defragmentRule(observed: ObservedState): HealOutcome {
  if (observed.maintenance?.running === 'defragment')
    return reportOutcome(
      'defragment',
      'a member is being defragmented and does not serve requests meanwhile',
    );
  const target = nextTarget(observed);
  if (target === undefined || target.scope.facts.running === 'compact') return noAction;
  const { scope, need } = target;
  const { own, facts, cluster } = scope;
  const isLocal = own.node === observed.localNode.node;
  const why = `${needText(scope, need)}${isLocal ? '' : ` on ${own.node}, whose agent is unreachable`}`;
  const evidence = { fileBytes: own.fileBytes, usedBytes: own.usedBytes ?? -1, quotaBytes: facts.quotaBytes };
  const blocker =
    localBlocker(scope, need) ??
    windowBlocker(scope, need) ??
    clusterBlocker(scope, need) ??
    patroniBlocker(scope, need) ??
    precedenceBlocker(scope);
  if (blocker !== undefined)
    return reportOutcome(`defragment/${blocker[0]}`, `${why}; ${blocker[1]}`, evidence);
  const latencies = [
    ...observed.latency.peers,
    { node: observed.localNode.node, latency: observed.latency.own },
  ];
  const transferee = sortSlowMembersLast(cluster.members, latencies).find(
    ({ id, role }) => id !== own.id && role === 'voter' && cluster.healthy.includes(id),
  );
  const peer = isLocal ? {} : { peer: own.node };
  return cluster.leader === own.id && transferee !== undefined
    ? stepOutcome(
        'defragment',
        { kind: 'handOver', to: transferee.id, ...peer },
        `${why}; this member is the leader`,
        evidence,
      )
    : stepOutcome('defragment', { kind: 'defragment', ...peer }, why, evidence);
}

/**
 * Returns the member that this agent defragments next. Only one agent takes over the members whose agents are
 * unreachable. It leaves such a leader alone while a peer is queued, because that peer may be waiting for this agent.
 */
function nextTarget(observed: ObservedState): { scope: MaintenanceScope; need: DefragNeed } | undefined {
  const local = maintenanceScope(observed);
  if (local === undefined) return undefined;
  const leads = ({ own, cluster }: MaintenanceScope) => own.id === cluster.leader;
  const isPeerQueued = observed.peers.some(
    (peer) => peer.kind === 'up' && peer.view.maintenance === 'queued',
  );
  const others = (isFirstHealthyVoter(observed) ? unreachableAgentScopes(local) : []).filter(
    (scope) => memberDefragNeed(scope) === 'noSpace' && !(leads(scope) && isPeerQueued),
  );
  const targets = [local, ...others]
    .sort((a, b) => Number(leads(a)) - Number(leads(b)))
    .flatMap((scope) => {
      const need = memberDefragNeed(scope);
      return need === undefined ? [] : [{ scope, need }];
    });
  const isReady = ({ scope, need }: (typeof targets)[number]) =>
    localBlocker(scope, need) === undefined && (others.length === 0 || need === 'noSpace');
  return targets.find(isReady) ?? targets[0];
}

/** Returns why the scope's member needs defragmentation, or undefined if it does not. */
export function memberDefragNeed(scope: MaintenanceScope): DefragNeed | undefined {
  const { own, facts } = scope;
  const { lastDefrag: last, lastCompaction } = facts;
  const need = needOf(scope, own);
  if (last === undefined || last.failed) return need;
  if (need === 'routine') return last.agoMs < intervalMs ? undefined : need;
  if (Math.max(reclaimableBytes(own), own.fileBytes - last.afterBytes) >= significantChangeBytes(facts))
    return need;
  // During an alarm, only deletions raise the revision.
  const mayHaveShrunk =
    last.agoMs >= blindRetryMs ||
    last.revision !== own.revision ||
    (lastCompaction !== undefined && lastCompaction.agoMs < last.agoMs) ||
    hasSmallerCopy(scope);
  return need === 'noSpace' && mayHaveShrunk ? need : undefined;
}

/** etcd 3.3 reports no in-use size, so only another member's file reveals a compaction by another agent. */
function hasSmallerCopy({ own, facts }: MaintenanceScope): boolean {
  return facts.members.some(
    ({ revision, fileBytes }) =>
      revision === own.revision && own.fileBytes - fileBytes >= significantChangeBytes(facts),
  );
}

/** Judges by size alone. If the in-use size is unknown or unreliable, a file near the quota is reason enough. */
function needOf({ facts, isAlarmed }: MaintenanceScope, member: MemberDbSize): DefragNeed | undefined {
  const reclaimable = reclaimableBytes(member);
  if (member.fileBytes >= facts.nearBytes) {
    if (isAlarmed) return 'noSpace';
    if (member.usedBytes === undefined || reclaimable >= 2 * significantChangeBytes(facts))
      return 'nearQuota';
  }
  const { minReclaimableBytes, minReclaimablePercent } = facts.policy;
  const isWorthwhile =
    reclaimable >= minReclaimableBytes && reclaimable * 100 >= member.fileBytes * minReclaimablePercent;
  return isWorthwhile ? 'routine' : undefined;
}

function needText({ own, facts }: MaintenanceScope, need: DefragNeed): string {
  if (need === 'routine')
    return `${formatBytes(reclaimableBytes(own))} of ${formatBytes(own.fileBytes)} can be reclaimed`;
  const size = `the database file takes ${formatBytes(own.fileBytes)} of its ${formatBytes(facts.quotaBytes)} quota`;
  return need === 'noSpace' ? `a NOSPACE alarm is active, and ${size}` : size;
}

function localBlocker({ observed: { localNode }, own, facts }: MaintenanceScope, need: DefragNeed): Blocker {
  const defect = defragDefect(own.node, own.version);
  if (defect !== undefined) return ['defragBug', defect];
  const needed = defragBytesNeeded(own);
  // The free space on another host is unknown. If the copy does not fit there, the attempt fails.
  if (own.node === localNode.node && localNode.freeBytes < needed)
    return [
      'copySpace',
      `${formatBytes(localNode.freeBytes)} of disk space is free, but the copy needs up to ${formatBytes(needed)}`,
    ];
  const last = facts.lastDefrag;
  if (last === undefined || last.setbacks === 0) return undefined;
  const step = significantChangeBytes(facts);
  // Only the first setback is excused by a compaction, because expiring leases can trigger one every minute.
  const hasCompacted = last.setbacks === 1 && (facts.lastCompaction?.agoMs ?? last.agoMs) < last.agoMs;
  const isPromising =
    hasCompacted ||
    own.fileBytes >= last.afterBytes + step ||
    reclaimableBytes(own) >= 2 * step ||
    need === 'routine';
  const waitMs = Math.min(backoffMs * 2 ** (last.setbacks - 1), intervalMs) - last.agoMs;
  if (waitMs <= 0 || (isPromising && !last.failed)) return undefined;
  const result = last.failed ? 'failed' : 'freed too little space';
  return ['backoff', `the last attempt ${result}, so the next one is due in ${formatDuration(waitMs)}`];
}

/** A cluster of one or two members stops serving during defragmentation, so only an alarm overrides its window. */
function windowBlocker({ observed, cluster, facts }: MaintenanceScope, need: DefragNeed): Blocker {
  const isSmall = cluster.members.filter(({ role }) => role === 'voter').length < 3;
  if (need === 'noSpace' || (need === 'nearQuota' && !isSmall)) return undefined;
  const { window } = facts.policy;
  if (window === undefined)
    return isSmall
      ? ['noWindow', 'with fewer than three voters, defragmentation needs a maintenance window']
      : undefined;
  const isOpen = isWindowOpen(window, observed.wallMs);
  if (isOpen === undefined) return ['noWindow', `this agent does not know the time zone ${window.timeZone}`];
  return isOpen
    ? undefined
    : ['window', `waiting for the maintenance window (${formatMaintenanceWindow(window)})`];
}

function clusterBlocker(scope: MaintenanceScope, need: DefragNeed): Blocker {
  const { observed, cluster, facts } = scope;
  const { localNode, policy, watchedMs, durations } = observed;
  const peers = memberPeers(scope);
  // An agent with this generation has accepted the maintenance policy, so it is new enough to take part.
  const unsure = peers.find((peer) =>
    peer.kind === 'up'
      ? peer.view.bootstrapId !== localNode.bootstrapId ||
        (need !== 'noSpace' && peer.view.generation !== localNode.generation)
      : need !== 'noSpace',
  );
  if (unsure !== undefined)
    return [
      'agents',
      `the agent on ${unsure.node} ${unsure.kind === 'up' ? 'has a different configuration' : 'is unreachable'}`,
    ];
  const absent = absenceBlocker(scope);
  if (absent !== undefined) return absent;
  const views = peers.flatMap((peer) => (peer.kind === 'up' ? [peer.view] : []));
  const paused = views.find((view) => view.paused);
  if (paused !== undefined) return ['notPaused', `healing is paused on ${paused.node}`];
  if (facts.blockedBy !== undefined) return ['otherWork', `waiting for ${facts.blockedBy}`];
  const drain = blockingDrain(cluster, scope.own.id);
  if (drain !== undefined) return ['otherWork', drainText(drain)];
  if (facts.isTakingSnapshot) return ['turn', 'this agent is taking a snapshot'];
  const busy = views.find(({ maintenance }) => maintenance === 'held' || maintenance === 'defragmenting');
  if (busy?.maintenance === 'held')
    return ['turn', `a snapshot or an operator's command is running on ${busy.node}`];
  if (busy !== undefined) return ['turn', `${busy.node} is being defragmented`];
  // A cluster that is short of a member during a repair must not be treated as a smaller cluster.
  const missing = observed.peers.filter(
    (peer) => !peers.includes(peer) && !localNode.removed.includes(peer.node),
  );
  const blocks = (condition: string, msMax: number) =>
    need !== 'noSpace' || (durations[condition] ?? Number.POSITIVE_INFINITY) < msMax;
  const repairs = [
    ...views.filter(({ intent }) => intent !== 'none').map(({ node }) => `${node} is being repaired`),
    ...otherJoiningMembers(cluster, observed).map(({ node, id }) => `${node || id} is still joining`),
  ];
  const unhealthy = cluster.members.filter(({ id }) => !cluster.healthy.includes(id));
  // A blocked member still votes, so reads can succeed although fewer than a quorum of the voters serve.
  const voters = cluster.members.filter(({ role }) => role === 'voter');
  const hasQuorum = voters.filter(({ id }) => cluster.healthy.includes(id)).length >= quorum(voters.length);
  const [problem] = [
    ...(blocks('peerRepairing', repairMs) ? missing.map(({ node }) => `${node} is not a member yet`) : []),
    ...(blocks('memberMissing', repairMs) ? repairs : []),
    ...(!hasQuorum || blocks('memberMissing', absenceMs)
      ? unhealthy.map(({ node, id }) => `${node || id} is not healthy`)
      : []),
    ...(cluster.leader === 'none' ? ['the cluster has no leader'] : []),
    ...laggingMembers(facts.members.filter(({ id }) => cluster.healthy.includes(id))),
  ];
  if (problem !== undefined) return ['members', problem];
  return watchedMs < policy.watchMs
    ? ['turn', 'this agent has just started monitoring the cluster']
    : undefined;
}

/**
 * Decides whether defragmentation may proceed without the unreachable agents. It may not if they could be defragmenting
 * a member themselves, which is possible if they are only cut off from this agent.
 */
function absenceBlocker(scope: MaintenanceScope): Blocker {
  const peers = memberPeers(scope);
  const unreachable = peers.filter((peer) => peer.kind === 'silent');
  const agents = peers.length + 1;
  // A cluster of two does not serve during any defragmentation, so two at once would cost nothing more.
  if (unreachable.length > Math.max(1, agents - quorum(agents)))
    return ['agents', `the agents on ${unreachable.map(({ node }) => node).join(', ')} are unreachable`];
  for (const { node, forMs } of unreachable) {
    const witness = peers.find(
      (peer) =>
        peer.kind === 'up' && peer.view.sights.some((each) => each.node === node && each.agent === 'up'),
    );
    if (forMs < absenceMs) return ['turn', `the agent on ${node} has just become unreachable`];
    if (witness !== undefined)
      return ['agents', `the agent on ${node} is unreachable from here, but not from ${witness.node}`];
    if (scope.facts.defragmentingPeers.includes(node) && forMs < defragMsMax(scope.own))
      return ['turn', `the agent on ${node} became unreachable during a defragmentation`];
  }
  return undefined;
}

/** Near the quota, an outage of all writes is the greater risk. */
function patroniBlocker({ facts: { patroni } }: MaintenanceScope, need: DefragNeed): Blocker {
  if (need !== 'routine' || patroni === undefined) return undefined;
  if (patroni.kind === 'checking') return ['turn', 'checking the Patroni clusters'];
  const reason = describePatroniRisk(patroni);
  return reason === undefined ? undefined : ['oldPatroni', reason];
}

/** Followers go in the order of their names, and the leader goes last. */
function precedenceBlocker(scope: MaintenanceScope): Blocker {
  const { observed, cluster, facts, own } = scope;
  const leader = cluster.members.find(({ id }) => id === cluster.leader)?.node;
  const { node: self } = observed.localNode;
  const before = memberPeers(scope).find(
    (peer) =>
      peer.kind === 'up' &&
      peer.view.maintenance === 'queued' &&
      peer.node !== leader &&
      (self === leader || peer.node < self),
  );
  if (before !== undefined) return ['turn', `${before.node} goes first`];
  if (own.node !== leader || (observed.durations.defragDue ?? 0) >= followersMs) return undefined;
  const follower = facts.members.find((each) => each.id !== own.id && needOf(scope, each) !== undefined);
  return follower && ['turn', `${follower.node} goes first`];
}

function memberPeers({ observed, cluster }: Pick<MaintenanceScope, 'observed' | 'cluster'>) {
  return observed.peers.filter(({ node }) => cluster.members.some((member) => member.node === node));
}

/** Whether only the applications and the other members' turns can still postpone a routine stop or pause. */
export function isRoutineInterruptionDue(observed: ObservedState): boolean {
  const target = nextTarget(observed);
  if (target?.need !== 'routine' || !isDefragPauseNoticeable(target.scope.own)) return false;
  return isDefragDue(observed);
}

/**
 * Returns true while a member needs this agent's defragmentation, the window allows it, and nothing else is running. The duration
 * of this condition limits how long the leader waits for followers that will not be defragmented.
 */
export function isDefragDue(observed: ObservedState): boolean {
  const target = nextTarget(observed);
  if (target === undefined || observed.pause !== undefined) return false;
  const { scope, need } = target;
  return (
    (localBlocker(scope, need) ?? windowBlocker(scope, need) ?? clusterBlocker(scope, need)) === undefined
  );
}
