/**
 * Rules that detect when the local member must be replaced. Each function covers one failure mode. Separate safety
 * checks (guards.ts) decide whether the repair may start. A member is never replaced solely because it is unresponsive,
 * has raised an alarm or has logged an unrecognized error.
 */

import { type MemberId, quorum } from '@etcd-agent/etcd';
import { type DecisionEvidence, formatDuration, type WaitRule } from '@etcd-agent/protocol';
import {
  awaitsFirstQuorum,
  hasCorruptAlarm,
  hasPreviousClusterData,
  isStopped,
  localMemberId,
  previousClusterReason,
} from '../conditions.js';
import {
  describeStray,
  isManualJoinWaiting,
  localMemberEntry,
  voterCountsWithout,
} from '../guards/guards.js';
import { compareLogIfDue } from '../guards/last-copy.js';
import type { ObservedState } from '../observed-state.js';
import { blockOutcome, type HealOutcome, noAction, reportOutcome, stepOutcome } from '../step.js';
import { unresolvedDivergence } from './divergence-rules.js';
import { diskChangeEvidence, previousDiskText } from './hidden-files-rule.js';
import { overrideEvidence } from './start-rules.js';
import { stopDelay } from './stop-delay.js';

export interface RejoinEvidence {
  readonly kind: 'evidence';
  readonly oldId: MemberId;
  readonly why: string;
  readonly evidence: DecisionEvidence;
  /**
   * True if a CORRUPT alarm is blocking writes. The repair then runs without the cluster lock and skips
   * `guardMemberReAdd`, because the cluster is unusable until the member is repaired.
   */
  readonly alarmed: boolean;
}
export type RejoinFinding = RejoinEvidence | HealOutcome;

/** Number of times that etcd must fail to start with a corruption error before its data is considered corrupt. */
export const corruptExitsMin = 3;

export type RejoinRule = Extract<WaitRule, `rejoin${string}` | 'replaceMember'>;

/** The functions that find the evidence for each rule. */
export const rejoinRules: Readonly<Record<RejoinRule, (observed: ObservedState) => RejoinFinding>> = {
  rejoinFormer: rejoinFromPreviousCluster,
  rejoinMisled,
  rejoinReplaced,
  rejoinDataGone,
  rejoinCorrupt,
  rejoinRolledBack,
  rejoinRemoved,
  rejoinHashDiffers,
  replaceMember,
};

/** If this is true, no rule waits for an operator to act first. */
export function isReplacementRequested(observed: ObservedState): boolean {
  return observed.order !== undefined || isManualJoinWaiting(observed);
}

/**
 * Triggers a rejoin if this node missed a cluster restore, that is, if the cluster ID in its WAL is one that the member
 * spec lists as a previous ID. The rejoin starts only after etcd has stopped.
 */
function rejoinFromPreviousCluster(observed: ObservedState): RejoinFinding {
  if (!hasPreviousClusterData(observed)) return noAction;
  const why = previousClusterReason(observed);
  const { localNode, cluster } = observed;
  if (!isStopped(observed)) return blockOutcome('rejoinFormer', `${why}; waiting for etcd to exit`);
  if (localNode.removedBy !== undefined)
    return blockOutcome('rejoinFormer/wanted', `${why}; ${localNode.removedBy}`);
  if (cluster.kind === 'unknown')
    return blockOutcome('rejoinFormer/quorum', `${why}; ${cluster.why}`, {}, true);
  const oldId = memberToReplace(observed);
  return oldId === undefined ? twoHosts(observed, 'rejoinFormer') : found(oldId, why, {});
}

/**
 * Detects that the local etcd has taken over an existing member's ID without having that member's data. This happens if
 * etcd was started with an empty data directory to join one cluster, but reached the cluster that replaced it instead.
 */
function rejoinMisled({ data, localNode }: ObservedState): RejoinFinding {
  const { wal } = data;
  if (!data.startedForOther || wal.kind !== 'present' || wal.clusterId !== localNode.clusterId)
    return noAction;
  const why = `etcd was started with an empty data directory to join a different cluster, but joined this cluster as existing member ${wal.memberId} instead`;
  return found(wal.memberId, why, {});
}

/**
 * Triggers a rejoin if this host is configured to replace an existing member. The old member must be inactive, and etcd
 * must never have started on this host.
 */
function rejoinReplaced({ localNode, data, durations, cluster, policy }: ObservedState): RejoinFinding {
  const id = localNode.replaces;
  if (id === undefined || data.startedHere || data.wal.kind !== 'none') return noAction;
  if (data.content || data.kind === 'unknown')
    return blockOutcome(
      'rejoinReplaced',
      `the data directory is not empty: ${data.why || 'it contains files that this agent did not create'}`,
    );
  if (cluster.kind === 'unknown') return blockOutcome('rejoinReplaced/quorum', cluster.why, {}, true);
  const inList = cluster.members.some((member) => member.id === id);
  const inactiveMs = durations[`inactive:${id}`] ?? 0;
  if (inList && inactiveMs < policy.replaceMs) {
    return blockOutcome(
      'rejoinReplaced',
      `member ${id} must be inactive for ${formatDuration(policy.replaceMs)} before this host can replace it; if it still responds, check for two hosts with the same name`,
      { inactiveMs },
      true,
    );
  }
  return found(id, `this host replaces member ${id}`, { inactiveMs });
}

/**
 * Detects data loss. The data is considered lost if the WAL has been missing for `evidenceMs` and the data directory is
 * on the same file system as before.
 */
function rejoinDataGone(observed: ObservedState): RejoinFinding {
  const { durations, policy, data, service } = observed;
  const goneMs = durations.dataGone ?? 0;
  if (goneMs === 0 || data.kind === 'unknown') return noAction;
  if (data.fileSystem !== 'same') {
    return blockOutcome(
      'newDisk',
      data.fileSystem === 'other'
        ? (data.walDisk?.unmounted ??
            `${data.walDisk === undefined ? 'the data directory has no data and' : 'the WAL is missing, and the data directory or walDir'} is on a different file system than before, so a volume may be unmounted; if this is the correct disk, run: coordinator node accept-disk NODE`)
        : 'the agent has no record of which file system held the data; if this is the correct disk, run: coordinator node accept-disk NODE',
    );
  }
  const oldId = memberToReplace(observed);
  if (oldId === undefined) return twoHosts(observed, 'rejoinDataGone');
  const removal = awaitManualRejoin(observed);
  if (removal !== undefined) return removal;
  const delay = stopDelay(observed);
  if (delay !== undefined && !isReplacementRequested(observed))
    return blockOutcome(
      delay.isManual ? 'rejoinDataGone/stoppedByHand' : 'rejoinDataGone',
      `${delay.why} and its WAL is missing, so the repair waits for another ${formatDuration(delay.remainingMs)}`,
    );
  if (goneMs < policy.evidenceMs)
    return blockOutcome(
      'rejoinDataGone',
      `the WAL has been missing for ${formatDuration(goneMs)}`,
      { goneMs },
      true,
    );
  return found(oldId, 'the WAL is missing from the data directory', { goneMs, service: service.kind });
}

/**
 * Detects corrupt data. Any one of the following is sufficient evidence:
 * - The check of its database found damage.
 * - etcd failed to start three times in a row with a known corruption error.
 * - etcd failed once with the `tocommit` panic, which indicates lost log entries.
 * - etcd failed to start three times with an unrecognized error, and a scan of its WAL found corruption.
 * - etcd is stopped, and its WAL is damaged at a point that the member is known to have passed. Starting etcd could
 *   truncate the WAL at that point.
 */
function rejoinCorrupt(observed: ObservedState): RejoinFinding {
  const { disk, database, exits, service } = observed;
  if (disk.kind === 'checked' && disk.behind && disk.damaged)
    return rejoinBehind('rejoinCorrupt', observed, disk);
  const enough = exits.code === 'tocommit' ? 1 : corruptExitsMin;
  const isDamaged = database?.kind === 'damaged' && observed.cluster.kind === 'known';
  if (!isDamaged && (exits.corruptInARow === 0 || service.kind === 'active')) return noAction;
  const oldId = memberToReplace(observed);
  if (oldId === undefined) return twoHosts(observed, 'rejoinCorrupt');
  if (isDamaged) return found(oldId, database.reason, {});
  const evidence = {
    ends: exits.corruptInARow,
    needed: enough,
    code: exits.code,
    text: exits.text.slice(0, 300),
  };
  if (exits.corruptInARow < enough)
    return reportOutcome(
      'rejoinCorrupt',
      `${exits.corruptInARow} of ${enough} attempts to start etcd failed with: ${exits.text.slice(0, 200)}`,
      evidence,
    );
  return found(
    oldId,
    exits.code === 'foundDamaged'
      ? `etcd failed to start ${exits.corruptInARow} times with an unrecognized error, and ${exits.text}`
      : `etcd failed to start ${exits.corruptInARow} times with a data corruption error (${exits.code})`,
    evidence,
  );
}

/**
 * Detects a disk that was rolled back to an earlier state. There are two cases:
 * - The WAL belongs to a member that has already been replaced.
 * - The WAL ends before a raft position that an agent previously recorded for this member. This case applies only if
 *   etcd is stopped or has just started, and the other voters have quorum.
 */
function rejoinRolledBack(observed: ObservedState): RejoinFinding {
  const { disk, cluster, data, localNode } = observed;
  const stale =
    cluster.kind === 'known' &&
    data.wal.kind === 'present' &&
    data.wal.clusterId === localNode.clusterId &&
    data.wal.memberId !== localNode.memberId &&
    !cluster.inSomeList.includes(data.wal.memberId) &&
    cluster.members.some(({ id }) => id === localNode.memberId);
  if (stale)
    return found(
      localNode.memberId,
      'the data belongs to the member ID that this node had before its last repair',
      {},
    );
  if (disk.kind !== 'checked' || !disk.behind) return noAction;
  return rejoinBehind('rejoinRolledBack', observed, disk);
}

/**
 * Handles a member that has lost WAL entries. If the other voters have quorum, the member rejoins the cluster.
 * Otherwise, an operator must intervene.
 */
function rejoinBehind(
  rule: 'rejoinCorrupt' | 'rejoinRolledBack',
  observed: ObservedState,
  { position, remembered, why: end, damaged }: Extract<ObservedState['disk'], { kind: 'checked' }>,
): RejoinFinding {
  const { cluster, data } = observed;
  const evidence = {
    term: position?.term ?? '',
    index: position?.index ?? '',
    rememberedTerm: remembered?.term ?? '',
    rememberedIndex: remembered?.index ?? '',
    by: remembered?.by ?? '',
    ...(damaged ? { wal: 'damaged' } : overrideEvidence(observed)),
    ...diskChangeEvidence(data),
  };
  const others =
    remembered === undefined || damaged
      ? ''
      : `, but ${remembered.by} previously saw this member at index ${remembered.index}`;
  const why = `${end}${others}: ${damaged ? 'etcd would discard the remaining entries' : 'the disk was rolled back'}${previousDiskText(data)}`;
  const id = localMemberId(observed);
  // Together with a member that lags, it would form a quorum that lacks acknowledged writes.
  if (awaitsFirstQuorum(observed)) return stepOutcome(rule, { kind: 'stopEtcd' }, why, evidence);
  if (cluster.kind === 'unknown')
    return blockOutcome(
      `${rule}/diskBehind`,
      `${why}; etcd will not be started while the other members lack quorum, so an operator must decide how to recover`,
      evidence,
      true,
    );
  const { n, healthy } = voterCountsWithout(cluster, id);
  if (healthy < quorum(n))
    return blockOutcome(
      `${rule}/diskBehind`,
      `${why}; only ${healthy} of ${n} voters are healthy without this member`,
      evidence,
      true,
    );
  // The repair would remove the member, and then refuse to use a file system that no operator has accepted.
  if (data.fileSystem === 'other' && data.diskChange !== undefined && !isReplacementRequested(observed))
    return blockOutcome(`${rule}/diskBehind`, why, evidence);
  return found(id, why, evidence);
}

/**
 * Detects that the local member was removed even though this node should still be in the cluster. The member must have
 * been missing from the other members' lists for at least `removedMs`.
 */
function rejoinRemoved(observed: ObservedState): RejoinFinding {
  const { durations, localNode } = observed;
  const removedMs = durations.removed ?? 0;
  if (removedMs === 0) return noAction;
  const id = localMemberId(observed);
  if (localNode.removedBy !== undefined) {
    // etcd exits if its member has been removed. Stop the service so that it does not restart in a loop.
    if (!isStopped(observed)) return stepOutcome('rejoinRemoved', { kind: 'stopEtcd' }, localNode.removedBy);
    return blockOutcome(
      'rejoinRemoved/wanted',
      `member ${id} was removed intentionally: ${localNode.removedBy}`,
    );
  }
  return (
    compareLogIfDue('rejoinRemoved', observed, false) ??
    awaitManualRejoin(observed) ??
    found(id, `member ${id} was removed manually`, { removedMs })
  );
}

/** Gives an operator who has removed the member time to wipe its data and add it again. */
function awaitManualRejoin(observed: ObservedState): HealOutcome | undefined {
  const { removed: removedMs } = observed.durations;
  if (removedMs === undefined || observed.localNode.removedBy !== undefined) return undefined;
  const inMs = observed.policy.removedMs - removedMs;
  if (inMs <= 0 || isReplacementRequested(observed)) return undefined;
  const members = observed.cluster.kind === 'known' ? observed.cluster.members : [];
  const [stray] = members.flatMap((member) => describeStray(member) ?? []);
  const isAutomatic = observed.pause === undefined && observed.policy.mode === 'heal';
  const next = isAutomatic
    ? `this node will rejoin in ${formatDuration(inMs)}`
    : `it does not rejoin automatically ${observed.pause === undefined ? 'in watch mode' : 'during the pause'}`;
  return blockOutcome(
    'rejoinRemoved',
    `member ${localMemberId(observed)} is no longer in the member list; ${stray ?? next}`,
    { removedMs },
  );
}

/**
 * Detects whether the local member's data has diverged. Independent members must have outvoted it (see
 * count-votes.ts), and the mismatch must last for at least `evidenceMs`.
 */
function rejoinHashDiffers(observed: ObservedState): RejoinFinding {
  const { hashes, durations, policy, cluster } = observed;
  if (unresolvedDivergence(observed) !== undefined) return noAction;
  const alarmed = hasCorruptAlarm(cluster);
  if (hashes.kind !== 'differ') return noAction;
  const id = localMemberId(observed);
  const [other, ...more] = hashes.others;
  if (other !== id || more.length > 0)
    return reportOutcome(
      'corruptAlarm',
      `the data on ${hashes.others.join(', ')} differs from the data on ${hashes.agreeing} other members`,
    );
  const differsMs = durations.hashDiffers ?? 0;
  const evidence = { agreeing: hashes.agreeing, differsMs };
  if (differsMs < policy.evidenceMs)
    return reportOutcome(
      'rejoinHashDiffers',
      `this member's data differs from the data on ${hashes.agreeing} other members`,
      evidence,
    );
  return {
    ...found(id, `only this member's data differs; the other ${hashes.agreeing} members agree`, evidence),
    alarmed,
  };
}

/** Triggers a repair if an operator has requested that this member be replaced. */
function replaceMember(observed: ObservedState): RejoinFinding {
  const { order } = observed;
  if (order === undefined) return noAction;
  return found(localMemberId(observed), `requested by ${order.by}`, {});
}

/**
 * Returns the ID of the member that a repair should remove. This is normally the local member's ID, even if that member
 * is no longer in the member list.
 *
 * If a different voter has started with this node's peer URL, it must be removed instead. Its ID is returned only if it
 * is the local etcd or has been inactive for `replaceMs`. Otherwise, the result is undefined.
 */
function memberToReplace(observed: ObservedState): MemberId | undefined {
  const id = localMemberId(observed);
  const entry = observed.cluster.kind === 'known' ? localMemberEntry(observed.cluster, observed) : undefined;
  if (entry === undefined || entry.id === id || !entry.started || entry.role === 'learner') return id;
  // If the unexpected member ID belongs to the running local etcd, an operator must have replaced the member manually
  // before the data was lost.
  if (observed.own.kind === 'answers' && observed.own.memberId === entry.id) return entry.id;
  return (observed.durations[`inactive:${entry.id}`] ?? 0) >= observed.policy.replaceMs
    ? entry.id
    : undefined;
}

function twoHosts(observed: ObservedState, rule: WaitRule): HealOutcome {
  return blockOutcome(
    `${rule}/twoHosts`,
    `a member other than ${localMemberId(observed)} has started with this node's peer URL; check for two hosts with the same name`,
  );
}

function found(oldId: MemberId, why: string, evidence: DecisionEvidence): RejoinEvidence {
  return { kind: 'evidence', oldId, why, evidence, alarmed: false };
}
