/**
 * Moves leadership away from a slow leader. The rule reads only what each member reports from its own state, because
 * linearizable reads time out on every member if the leader is slow enough.
 */
import { laggingMembers, type MemberStatus, quorum } from '@etcd-agent/etcd';
import { formatDuration, formatSlowness, thresholds } from '@etcd-agent/protocol';
import type { LeaderTransferFacts, ObservedState } from '../observed-state.js';
import { type HealOutcome, noAction, reportOutcome, stepOutcome } from '../step.js';

/** The time from the observation until the request to etcd. The observation alone can take several timeouts. */
export const transferWithinMs = 15_000;
/** The minimum interval between two automatic transfers in the cluster, measured between their claims. */
export const transferIntervalMs = 10 * 60_000 + transferWithinMs;
/** The delay after a failed attempt. It doubles with each further one, because etcd drops writes during a transfer. */
const backoffMs = 20_000;
/** How many times lower the new leader's delay must be. */
const speedupMin = 3;
/** How long a transfer waits for a repair. The wait is limited because the slow leader may be stalling that repair. */
const repairMs = 2 * 60_000;
/** How many more entries the leader may have committed, because its status can arrive two seconds after the others. */
const leaderAheadMax = 20_000n;

interface Follower {
  readonly node: string;
  readonly status: MemberStatus;
}

/**
 * Transfers leadership if all of the following are true:
 * - The local member leads and is slow, and the cause is not the load, which would follow the leader.
 * - No operator's command, defragmentation, snapshot or repair is running, and no agent is paused.
 * - No automatic transfer has happened for ten minutes. The executor confirms this with a majority of the agents.
 * - The target can win its election in time (see `electionBlocker`).
 * - The target is a voter that has caught up, is not slow, and is clearly faster.
 */
export function moveSlowLeaderRule(observed: ObservedState): HealOutcome {
  const { localNode, latency, transfer } = observed;
  const { slow, delayMs, isLeader } = latency.own;
  if (slow === null || delayMs === null || !isLeader || transfer === undefined) return noAction;
  if (voterCount(observed) === 1) return noAction;
  const why = formatSlowness(localNode.node, slow);
  const isAsSlow = ({ latency: peer }: (typeof latency.peers)[number]) =>
    peer.slow !== null || (peer.delayMs ?? 0) * speedupMin > delayMs;
  const isFutile = slow.cause === 'load' || (latency.peers.length > 0 && latency.peers.every(isAsSlow));
  const stays = (reason: string) =>
    reportOutcome('moveSlowLeader', `${localNode.node} remains the leader: ${reason}`, {
      delayMs,
      ...(isFutile && { isFutile }),
    });
  if (observed.policy.moveSlowLeader === false) return stays('healing.moveSlowLeader is false');
  if (slow.cause === 'load') return stays('its load would move to the next leader');
  // The verdict outlasts a recovery by a few samples, and slow reads alone do not show that the others are faster.
  if (delayMs < (observed.policy.slowMs ?? thresholds.latency.slowMsDefault) / 2)
    return stays(`its own delay is only ${Math.round(delayMs)} ms`);

  const followers = transfer.statuses.filter(
    ({ node, status }) =>
      node !== localNode.node && status.leader === localNode.memberId && !status.isLearner,
  );
  // `isLeader` can be a few seconds old.
  const [first] = followers;
  if (first === undefined) return stays('no other voter reports it as the leader');
  const term = first.status.raftTerm;
  const blocker =
    otherWork(observed, transfer) ??
    rateLimit(transfer, term) ??
    electionBlocker(observed, transfer, followers, delayMs);
  if (blocker !== undefined) return stays(blocker);

  const candidates = followers.map((follower) => candidate(observed, follower, delayMs));
  const [to] = candidates.filter((each) => typeof each !== 'string').sort((a, b) => a.delayMs - b.delayMs);
  if (to === undefined) return stays(candidates.join('; '));
  return stepOutcome(
    'moveSlowLeader',
    { kind: 'transferLeadership', to: to.status.memberId, node: to.node, term },
    `${why}; moving leadership to ${to.node}, whose delay is ${Math.round(to.delayMs)} ms instead of ${Math.round(delayMs)} ms`,
    { from: localNode.node, to: to.node, cause: slow.cause, delayMs, toDelayMs: to.delayMs },
  );
}

function otherWork({ peers, durations }: ObservedState, { localWork, statuses }: LeaderTransferFacts) {
  if (localWork !== undefined) return `waiting for ${localWork}`;
  if (statuses.some(({ status }) => status.errors.some((error) => error.includes('CORRUPT'))))
    return 'a CORRUPT alarm is active';
  for (const { node, view } of peers.filter((peer) => peer.kind === 'up')) {
    if (view.paused) return `healing is paused on ${node}`;
    if (view.maintenance === 'defragmenting') return `${node} is defragmenting a member`;
    if (view.intent === 'repairing' && (durations.peerRepairing ?? 0) < repairMs)
      return `waiting up to ${formatDuration(repairMs)} for the repair of ${node}`;
  }
  return undefined;
}

/** A claim in the current term did not lead to a transfer, because every election starts a new term. */
function rateLimit({ lastClaim, failures }: LeaderTransferFacts, term: string): string | undefined {
  if (lastClaim !== undefined && lastClaim.term !== term)
    return `leadership moves automatically at most every 10 minutes; the next transfer is possible in ${formatDuration(transferIntervalMs - lastClaim.agoMs)}`;
  if (failures?.term !== term) return undefined;
  const waitMs = Math.min(backoffMs * 2 ** (failures.count - 1), transferIntervalMs) - failures.agoMs;
  return waitMs > 0
    ? `the last transfer failed, so the next attempt is due in ${formatDuration(waitMs)}`
    : undefined;
}

/**
 * The target needs the votes of a quorum, and a vote can take two syncs of the voter's disk. Votes that arrive after the
 * election timeout would leave the cluster without a leader.
 */
function electionBlocker(
  observed: ObservedState,
  { electionTimeoutMs }: LeaderTransferFacts,
  followers: readonly Follower[],
  delayMs: number,
): string | undefined {
  const voters = voterCount(observed);
  const needed = quorum(voters);
  const agents = observed.latency.peers.length + 1;
  if (agents < needed)
    return `only ${agents} of ${voters} agents are reachable and support automatic transfers`;
  const delays = followers.map(
    ({ node }) => observed.latency.peers.find((peer) => peer.node === node)?.latency.delayMs ?? 0,
  );
  const votes = [delayMs, ...delays].filter((ms) => 2 * ms < electionTimeoutMs).length;
  if (votes >= needed) return undefined;
  return `only ${votes} of ${voters} voters respond fast enough to vote within the election timeout of ${electionTimeoutMs} ms`;
}

/** Returns the follower and its delay, or the reason why it must not become the leader. */
function candidate(
  { peers, latency, localNode, transfer, drain }: ObservedState,
  { node, status }: Follower,
  ownDelayMs: number,
): (Follower & { readonly delayMs: number }) | string {
  const agent = peers.find((peer) => peer.node === node);
  const reported = latency.peers.find((peer) => peer.node === node)?.latency;
  if (localNode.removed.includes(node)) return `${node} is being removed`;
  if (drain?.node === node) return `${node} is drained`;
  if (agent?.kind !== 'up' || reported === undefined) return `the agent on ${node} does not respond`;
  if (agent.view.intent !== 'none') return `${node} is being repaired`;
  const { slow, delayMs } = reported;
  if (slow !== null) return formatSlowness(node, slow);
  if (delayMs === null) return `the latency of ${node} is not known yet`;
  if (delayMs * speedupMin > ownDelayMs)
    return `the delay of ${node} is ${Math.round(delayMs)} ms, which is not ${speedupMin} times lower than ${Math.round(ownDelayMs)} ms`;
  const committed = (transfer?.statuses ?? []).map((each) => ({
    node: each.node,
    appliedIndex: String(
      BigInt(each.status.raftIndex) - (each.node === localNode.node ? leaderAheadMax : 0n),
    ),
  }));
  return (
    laggingMembers([{ node, appliedIndex: status.raftAppliedIndex }], committed)[0] ?? {
      node,
      status,
      delayMs,
    }
  );
}

export function voterCount({ cluster, peers, localNode }: ObservedState): number {
  return cluster.kind === 'known'
    ? cluster.members.filter(({ role }) => role === 'voter').length
    : peers.filter(({ node }) => !localNode.removed.includes(node)).length + 1;
}
