/**
 * Decides when the agent defragments its own member.
 *
 * The cluster lock cannot be acquired during a NOSPACE alarm, so it does not provide the mutual exclusion. Instead, an
 * agent publishes `defragmenting` in its peer view, observes all peers again, and proceeds only if this rule still
 * returns the step. If two agents do this concurrently, at least one sees the other and yields.
 */
import { defragBytesNeeded, defragDefect, lagging } from '@etcd-agent/etcd';
import { sizeText, timeText, type WaitCause } from '@etcd-agent/protocol';
import { othersInFlight } from './guards.js';
import { type MemberSpace, progressBytes, reclaimableBytes } from './maintenance-facts.js';
import { type MaintenanceScope, maintenanceScope } from './maintenance-scope.js';
import { isWindowOpen, windowText } from './maintenance-window.js';
import type { ObservedState } from './observed-state.js';
import { type HealOutcome, nothing, report, step } from './step.js';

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
/** How long the leader waits for a follower to join the queue. An idle agent polls every 5 s. */
const followersMs = 12_000;

type Need = 'routine' | 'nearQuota' | 'noSpace';
type Obstacle = readonly [cause: WaitCause, reason: string] | undefined;

export function defragment(observed: ObservedState): HealOutcome {
  if (observed.maintenance?.running === 'defragment')
    return report('defragment', 'the member is being defragmented and does not serve requests meanwhile');
  const scope = maintenanceScope(observed);
  const need = scope && ownNeed(scope);
  if (scope === undefined || need === undefined || scope.facts.running === 'compact') return nothing;
  const { own, facts, cluster } = scope;
  const why = needText(scope, need);
  const evidence = { fileBytes: own.fileBytes, usedBytes: own.usedBytes ?? -1, quotaBytes: facts.quotaBytes };
  const obstacle =
    localObstacle(scope, need) ??
    windowObstacle(scope, need) ??
    clusterObstacle(scope, need) ??
    turnObstacle(scope);
  if (obstacle !== undefined) return report(`defragment/${obstacle[0]}`, `${why}; ${obstacle[1]}`, evidence);
  const transferee = cluster.members.find(({ id }) => id !== own.id);
  return cluster.leader === own.id && transferee !== undefined
    ? step(
        'defragment',
        { kind: 'handOver', to: transferee.id },
        `${why}; this member is the leader`,
        evidence,
      )
    : step('defragment', { kind: 'defragment' }, why, evidence);
}

/** Returns why the local member needs defragmentation, or undefined if it does not. */
export function ownNeed(scope: MaintenanceScope): Need | undefined {
  const { own, facts } = scope;
  const { lastDefrag: last, lastCompaction } = facts;
  const need = needOf(scope, own);
  if (last === undefined || last.failed) return need;
  if (need === 'routine') return last.agoMs < intervalMs ? undefined : need;
  if (Math.max(reclaimableBytes(own), own.fileBytes - last.afterBytes) >= progressBytes(facts)) return need;
  // During an alarm, only deletions raise the revision.
  const mayHaveShrunk =
    last.agoMs >= blindRetryMs ||
    last.revision !== own.revision ||
    (lastCompaction !== undefined && lastCompaction.agoMs < last.agoMs);
  return need === 'noSpace' && mayHaveShrunk ? need : undefined;
}

/** Judges by size alone. If the in-use size is unknown or unreliable, a file near the quota is reason enough. */
function needOf({ facts, isAlarmed }: MaintenanceScope, member: MemberSpace): Need | undefined {
  const reclaimable = reclaimableBytes(member);
  if (member.fileBytes >= facts.nearBytes) {
    if (isAlarmed) return 'noSpace';
    if (member.usedBytes === undefined || reclaimable >= 2 * progressBytes(facts)) return 'nearQuota';
  }
  const { minReclaimableBytes, minReclaimablePercent } = facts.policy;
  const isWorthwhile =
    reclaimable >= minReclaimableBytes && reclaimable * 100 >= member.fileBytes * minReclaimablePercent;
  return isWorthwhile ? 'routine' : undefined;
}

function needText({ own, facts }: MaintenanceScope, need: Need): string {
  if (need === 'routine')
    return `${sizeText(reclaimableBytes(own))} of ${sizeText(own.fileBytes)} can be reclaimed`;
  const size = `the database file takes ${sizeText(own.fileBytes)} of its ${sizeText(facts.quotaBytes)} quota`;
  return need === 'noSpace' ? `a NOSPACE alarm is active, and ${size}` : size;
}

function localObstacle({ observed: { me }, own, facts }: MaintenanceScope, need: Need): Obstacle {
  const defect = defragDefect(me.node, own.version);
  if (defect !== undefined) return ['defragBug', defect];
  const needed = defragBytesNeeded(own);
  if (me.freeBytes < needed)
    return [
      'copySpace',
      `${sizeText(me.freeBytes)} of disk space is free, but the copy needs up to ${sizeText(needed)}`,
    ];
  const last = facts.lastDefrag;
  if (last === undefined || last.setbacks === 0) return undefined;
  const step = progressBytes(facts);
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
  return ['backoff', `the last attempt ${result}, so the next one is due in ${timeText(waitMs)}`];
}

/** A cluster of one or two members stops serving during defragmentation, so only an alarm overrides its window. */
function windowObstacle({ observed, cluster, facts }: MaintenanceScope, need: Need): Obstacle {
  const isSmall = cluster.members.filter(({ role }) => role === 'voter').length < 3;
  if (need === 'noSpace' || (need === 'nearQuota' && !isSmall)) return undefined;
  const { window } = facts.policy;
  if (window === undefined)
    return isSmall
      ? ['noWindow', 'with fewer than three voters, defragmentation needs a maintenance window']
      : undefined;
  const isOpen = isWindowOpen(window, observed.wallMs);
  if (isOpen === undefined) return ['noWindow', `this agent does not know the time zone ${window.timeZone}`];
  return isOpen ? undefined : ['window', `waiting for the maintenance window (${windowText(window)})`];
}

function clusterObstacle({ observed, cluster, facts }: MaintenanceScope, need: Need): Obstacle {
  const { me, policy, watchedMs } = observed;
  const peers = memberPeers({ observed, cluster });
  // An agent with this generation has accepted the maintenance policy, so it is new enough to take part.
  const unsure = peers.find(
    (peer) =>
      peer.kind !== 'up' ||
      peer.view.bootstrapId !== me.bootstrapId ||
      peer.view.generation !== me.generation,
  );
  if (unsure !== undefined)
    return [
      'agents',
      `the agent on ${unsure.node} ${unsure.kind === 'up' ? 'has a different configuration' : 'is unreachable'}`,
    ];
  const views = peers.flatMap((peer) => (peer.kind === 'up' ? [peer.view] : []));
  const paused = views.find((view) => view.paused);
  if (paused !== undefined) return ['notPaused', `healing is paused on ${paused.node}`];
  if (facts.heldBy !== undefined) return ['otherWork', `waiting for ${facts.heldBy}`];
  if (facts.isTakingSnapshot) return ['turn', 'this agent is taking a snapshot'];
  const busy = views.find(({ maintenance }) => maintenance === 'held' || maintenance === 'defragmenting');
  if (busy?.maintenance === 'held')
    return ['turn', `a snapshot or an operator's command is running on ${busy.node}`];
  if (busy !== undefined) return ['turn', `${busy.node} is being defragmented`];
  // A cluster that is short of a member during a repair must not be treated as a smaller cluster.
  const missing = observed.peers.filter((peer) => !peers.includes(peer) && !me.unwanted.includes(peer.node));
  const isRepairing = (observed.durations.peerRepairing ?? Number.POSITIVE_INFINITY) < repairMs;
  const [problem] = [
    ...(need === 'noSpace' && !isRepairing ? [] : missing.map(({ node }) => `${node} is not a member yet`)),
    ...views.filter(({ intent }) => intent !== 'none').map(({ node }) => `${node} is being repaired`),
    ...othersInFlight(cluster, observed).map(({ node, id }) => `${node || id} is still joining`),
    ...cluster.members
      .filter(({ id }) => !cluster.healthy.includes(id))
      .map(({ node, id }) => `${node || id} is not healthy`),
    ...(cluster.leader === 'none' ? ['the cluster has no leader'] : []),
    ...lagging(facts.members),
  ];
  if (problem !== undefined) return ['members', problem];
  return watchedMs < policy.watchMs
    ? ['turn', 'this agent has just started monitoring the cluster']
    : undefined;
}

/** Followers go in the order of their names, and the leader goes last. */
function turnObstacle(scope: MaintenanceScope): Obstacle {
  const { observed, cluster, facts, own } = scope;
  const leader = cluster.members.find(({ id }) => id === cluster.leader)?.node;
  const leads = cluster.leader === own.id;
  const before = memberPeers(scope).find(
    (peer) =>
      peer.kind === 'up' &&
      peer.view.maintenance === 'queued' &&
      peer.node !== leader &&
      (leads || peer.node < own.node),
  );
  if (before !== undefined) return ['turn', `${before.node} goes first`];
  if (!leads || (observed.durations.defragDue ?? 0) >= followersMs) return undefined;
  const follower = facts.members.find((each) => each.id !== own.id && needOf(scope, each) !== undefined);
  return follower && ['turn', `${follower.node} goes first`];
}

function memberPeers({ observed, cluster }: Pick<MaintenanceScope, 'observed' | 'cluster'>) {
  return observed.peers.filter(({ node }) => cluster.members.some((member) => member.node === node));
}

/**
 * Returns true while the member needs defragmentation, the window allows it, and nothing else is running. The duration
 * of this condition limits how long the leader waits for followers that will not be defragmented.
 */
export function isDefragDue(observed: ObservedState): boolean {
  const scope = maintenanceScope(observed);
  const need = scope && ownNeed(scope);
  if (scope === undefined || need === undefined || observed.pause !== undefined) return false;
  return (
    (localObstacle(scope, need) ?? windowObstacle(scope, need) ?? clusterObstacle(scope, need)) === undefined
  );
}
