/**
 * Plans the next step of a repair in progress. The plan depends only on the repair journal and the observed state, so
 * the agent can resume the repair if it is killed between steps.
 *
 * A repair transfers leadership, stops etcd, removes the old member and quarantines its data. It then adds, starts,
 * promotes and verifies a new member. Each step has its own preconditions. Before every membership change, the agent
 * acquires the cluster lock and checks them again.
 */
import type { MemberId } from '@etcd-agent/etcd';
import { formatDuration, formatGuardReasons, sortSlowMembersLast } from '@etcd-agent/protocol';
import { decideDataUse } from '../../../host/plan/data-use.js';
import type { RepairJournal } from '../../../host/state/repair-journal.js';
import { hasCorruptAlarm, hasPreviousClusterData, isEtcdRunning, isStopped } from '../conditions.js';
import { guardAccess } from '../guards/access-rules.js';
import { guardDns } from '../guards/dns-rules.js';
import {
  failedGuards,
  guardFailureCause,
  guardFreeSpace,
  guardMemberAdd,
  guardMemberReAdd,
  guardMode,
  guardPause,
  guardPromote,
  guardQuorumWithout,
  type KnownClusterFacts,
  localMemberEntry,
  unlessRequested,
} from '../guards/guards.js';
import { compareLogIfDue, isRedundant, localLog } from '../guards/last-copy.js';
import { isRequestedRepair } from '../guards/repair-limit.js';
import { findHazards } from '../hazards.js';
import type { ObservedState } from '../observed-state.js';
import { blockOutcome, type GuardResult, type HealOutcome, type HealStep, stepOutcome } from '../step.js';
import { planStart } from './start-rules.js';

/** If a repair is blocked for this long, the agent restarts the old member, provided that its data is still usable. */
const blockedMsMax = 10_000;
/** Maximum expected duration of a leader election on a healthy network. */
const electionMsMax = 3_000;
/** How long to attempt a leadership transfer before stopping the member anyway. */
const leadingMsMax = 5_000;
/**
 * A new member is considered hung if it has not created its WAL within this time. Creating the WAL normally takes less
 * than a second.
 */
const walMsMax = 60_000;
/**
 * How long to wait for a joining member to respond before restarting it. The timer starts when the member's name
 * appears in its own database, which is when etcd should begin serving clients.
 */
const nameMsMax = 200;
/** Initial delay before retrying a failed join. The delay doubles after each failure. */
const retryMsFirst = 5_000;
const retryMsMax = 300_000;

/**
 * Restores etcd's configuration file and certificates during a repair. The `restoreFiles` rule normally does this, but
 * it does not run while a repair is in progress.
 */
function restoreBefore(observed: ObservedState, journal: RepairJournal): HealOutcome | undefined {
  const { files } = observed;
  if (files.kind !== 'damaged' || isEtcdRunning(observed)) return undefined;
  return act(
    journal,
    { kind: 'restoreFiles' },
    `etcd configuration or TLS files differ from the agent's copies: ${files.which.join(', ')}`,
  );
}

function retryStart(observed: ObservedState, journal: RepairJournal): HealOutcome {
  return restoreBefore(observed, journal) ?? planStart('repair', observed);
}

export function continueRepair(observed: ObservedState, journal: RepairJournal): HealOutcome {
  const { cluster } = observed;
  const oldId = journal.oldId as MemberId;
  if (cluster.kind === 'unknown') {
    // The verdict, and with it the override, does not survive a restart of the agent.
    if (!usable(journal) && observed.database?.kind === 'notChecked')
      return act(journal, { kind: 'checkDisk' }, 'checking the database');
    const why = `cannot read the member list: ${cluster.why}`;
    return mayServe(observed, journal)
      ? retryStart(observed, journal)
      : blockOutcome('resumeRepair', why, { answering: cluster.responding }, true);
  }
  const byHand = replacedManually(observed, journal, cluster);
  if (byHand !== undefined)
    return act(
      journal,
      { kind: 'abandonRepair' },
      `the member was replaced manually: the data belongs to member ${byHand}, which is listed with this node's peer URLs`,
    );
  if (journal.newId !== undefined) return afterAdd(observed, journal, cluster, journal.newId as MemberId);
  if (cluster.members.some(({ id }) => id === oldId)) return beforeRemoval(observed, journal, cluster, oldId);
  return beforeAdd(observed, journal, cluster, oldId);
}

/**
 * Detects that an operator has replaced the member manually, and returns the new member ID. This is the case if the WAL
 * has a member ID that is not in the repair journal, and etcd lists that member with this node's peer URLs.
 */
function replacedManually(
  { data, localNode }: ObservedState,
  journal: RepairJournal,
  cluster: KnownClusterFacts,
): MemberId | undefined {
  if (data.wal.kind !== 'present' || data.wal.clusterId !== journal.clusterId) return undefined;
  const { memberId } = data.wal;
  if (memberId === journal.oldId || memberId === journal.newId) return undefined;
  const entry = cluster.members.find(({ id }) => id === memberId);
  const same =
    entry !== undefined && [...entry.peerURLs].sort().join() === [...localNode.peerURLs].sort().join();
  return same ? memberId : undefined;
}

/**
 * Returns true if the data directory still holds the data that this repair marked for quarantine. Either the IDs in the
 * WAL or the directory's inode must match the repair journal. The device number may differ on the recorded file
 * system, because it can change across reboots.
 */
export function isMarkedForQuarantine(
  { data }: Pick<ObservedState, 'data'>,
  { condemned, oldId, clusterId }: RepairJournal,
): boolean {
  const { dir, wal } = data;
  if (wal.kind === 'present' && wal.memberId === oldId && wal.clusterId === clusterId) return true;
  if (condemned === null || dir === undefined) return true;
  return dir.ino === condemned.ino && (dir.dev === condemned.dev || data.fileSystem === 'same');
}

/** Plans the steps up to the removal of the old member. The repair can still be abandoned in this phase. */
function beforeRemoval(
  observed: ObservedState,
  journal: RepairJournal,
  cluster: KnownClusterFacts,
  oldId: MemberId,
): HealOutcome {
  const { own, durations, localNode, access } = observed;
  if (journal.rule === 'rejoinDataGone' && dataOf(observed, oldId))
    return act(journal, { kind: 'abandonRepair' }, "the member's missing data has reappeared");
  const serves = own.kind === 'answers' && own.memberId === oldId && own.healthy;
  if (journal.rule === 'rejoinCorrupt' && serves && observed.database?.kind !== 'damaged')
    return act(journal, { kind: 'abandonRepair' }, 'etcd is serving requests again with its existing data');
  // Abandon the repair if removing the member failed with "permission denied". Otherwise, the agent would retry
  // periodically and stop etcd on every attempt.
  if (journal.stage === 'removing' && serves && access.kind === 'refused')
    return act(journal, { kind: 'abandonRepair' }, guardAccess(observed).reason);
  if (journal.rule === 'rejoinHashDiffers' && observed.hashes.kind === 'equal')
    return act(journal, { kind: 'abandonRepair' }, 'all members have the same data again');
  if (journal.rule === 'rejoinHashDiffers' && observed.hashes.kind === 'disputed')
    return act(journal, { kind: 'abandonRepair' }, 'no independent majority outvotes this member');
  const stopping: readonly GuardResult[] = [
    guardPause(observed),
    unlessRequested(journal, guardMode(observed)),
    { guard: 'wanted', ok: localNode.removedBy === undefined, reason: localNode.removedBy ?? '' },
    guardAccess(observed),
    ...guardDns(observed),
    guardQuorumWithout(cluster, oldId),
    ...(journal.rule === 'rejoinHashDiffers' && hasCorruptAlarm(cluster)
      ? []
      : [guardMemberReAdd(observed, cluster, oldId)]),
  ];
  const failed = failedGuards(stopping);
  if (failed.length > 0) {
    // The repair is blocked, so start the member again if it was stopped and its data is still usable.
    return mayServe(observed, journal)
      ? retryStart(observed, journal)
      : blockOutcome(`resumeRepair/${guardFailureCause(failed)}`, formatGuardReasons(failed), {}, true);
  }
  const leads = own.kind === 'answers' && own.leader === own.memberId;
  // Do not transfer leadership to a member that is also about to be replaced, since that member would hand leadership
  // back.
  const leaving = observed.peers.flatMap((peer) =>
    peer.kind === 'up' && peer.view.intent !== 'none' ? [peer.node] : [],
  );
  const transferee = sortSlowMembersLast(cluster.members, observed.latency.peers).find(
    ({ id, role, node }) =>
      role === 'voter' && id !== oldId && cluster.healthy.includes(id) && !leaving.includes(node),
  );
  if (leads && transferee !== undefined && (durations.leading ?? 0) < leadingMsMax)
    return act(journal, { kind: 'moveLeader', to: transferee.id }, 'this member is the leader');
  if (!isStopped(observed)) return act(journal, { kind: 'stopVoter' }, 'this member is about to be removed');
  return act(
    journal,
    { kind: 'removeMember', id: oldId },
    formatGuardReasons([guardQuorumWithout(cluster, oldId)]),
  );
}

/**
 * Plans the repair steps that follow the removal of the old member. The removal cannot be undone, so each step is
 * retried until it succeeds.
 */
function beforeAdd(
  observed: ObservedState,
  journal: RepairJournal,
  cluster: KnownClusterFacts,
  oldId: MemberId,
): HealOutcome {
  const { data, stalledMs } = observed;
  if (!isStopped(observed)) return act(journal, { kind: 'stopEtcd' }, 'this member has been removed');
  if (observed.localNode.removedBy !== undefined)
    return act(journal, { kind: 'abandonRepair' }, observed.localNode.removedBy);
  if (data.kind === 'unknown')
    return blockOutcome('resumeRepair/dataDirUnseen', `cannot inspect the data directory: ${data.why}`);
  if (data.fileSystem === 'other')
    return blockOutcome(
      'resumeRepair/otherDisk',
      'the data directory is on a different file system than before',
    );
  const isOthers = data.wal.kind === 'present' && data.wal.clusterId !== journal.clusterId;
  if (data.wal.kind === 'present' && isOthers && !hasPreviousClusterData(observed))
    return blockOutcome(
      'resumeRepair',
      `refusing to move the data: the WAL belongs to cluster ${data.wal.clusterId}`,
    );
  if (data.content && !journal.joining && !isMarkedForQuarantine(observed, journal)) {
    return blockOutcome(
      'resumeRepair',
      `${journal.condemned?.path} is not the same directory as when the repair began; inspect it, and move it aside manually if it is not needed`,
    );
  }
  if (data.content) return quarantine(observed, journal, 'the data belongs to a removed member');
  const entry = localMemberEntry(cluster, observed);
  if (entry !== undefined) {
    if (entry.started && entry.role === 'voter') return removePrevious(observed, journal, cluster, entry.id);
    return act(
      journal,
      { kind: 'adoptEntry', id: entry.id },
      'this node is already in the member list; reusing its member ID',
    );
  }
  const failed = failedGuards(guardMemberAdd(cluster, observed, oldId));
  if (failed.length > 0)
    return blockOutcome(`resumeRepair/${guardFailureCause(failed)}`, formatGuardReasons(failed));
  const waitMs =
    journal.attempts === 0 ? 0 : Math.min(retryMsFirst * 2 ** (journal.attempts - 1), retryMsMax);
  if (stalledMs < waitMs)
    return blockOutcome(
      'resumeRepair',
      `attempt ${journal.attempts + 1} starts in ${formatDuration(waitMs - stalledMs)}`,
    );
  const role = observed.localNode.learners ? 'learner' : 'voter';
  return act(
    journal,
    { kind: 'addMember', role },
    formatGuardReasons(guardMemberAdd(cluster, observed, oldId)),
  );
}

/** The cluster may have lost writes since the repair began, so the logs are compared once more. */
function quarantine(observed: ObservedState, journal: RepairJournal, why: string): HealOutcome {
  const comparison = compareLogIfDue('resumeRepair', observed, true);
  if (comparison !== undefined) return comparison;
  const log = localLog(observed);
  if (log.kind === 'lost' && !isRequestedRepair(journal))
    return act(journal, { kind: 'abandonRepair' }, log.why);
  // Failed attempts to join would otherwise fill the disk.
  const keep = journal.joining ? log.kind === 'lost' : journal.keepsData === true || !isRedundant(log);
  return act(journal, { kind: 'quarantineData', ...(keep && { keep }) }, why);
}

/**
 * Removes a leftover voter that has this node's peer URL but an unrecognized member ID. Such a voter can exist if the
 * node temporarily ran with a different disk. It is removed only if it started at some point and has now been inactive
 * for `replaceMs`.
 */
function removePrevious(
  observed: ObservedState,
  journal: RepairJournal,
  cluster: KnownClusterFacts,
  id: MemberId,
): HealOutcome {
  const inactiveMs = observed.durations[`inactive:${id}`] ?? 0;
  if (inactiveMs < observed.policy.replaceMs) {
    return blockOutcome(
      'resumeRepair/twoHosts',
      `member ${id} has already started with this node's peer URL; check for two hosts with the same name`,
      { inactiveMs },
    );
  }
  const failed = failedGuards([guardQuorumWithout(cluster, id), guardMemberReAdd(observed, cluster, id)]);
  if (failed.length > 0)
    return blockOutcome(`resumeRepair/${guardFailureCause(failed)}`, formatGuardReasons(failed));
  return act(
    journal,
    { kind: 'removeMember', id },
    `member ${id}, which has this node's peer URL, is inactive`,
    {
      inactiveMs,
    },
  );
}

/**
 * Plans the repair steps that follow the addition of the new member. From this point on, etcd must run only under the
 * new member ID.
 */
function afterAdd(
  observed: ObservedState,
  journal: RepairJournal,
  cluster: KnownClusterFacts,
  newId: MemberId,
): HealOutcome {
  const { data, service, own, exits } = observed;
  const entry = cluster.members.find(({ id }) => id === newId);
  if (entry === undefined) {
    if (!isStopped(observed))
      return act(journal, { kind: 'stopEtcd' }, `member ${newId} is no longer in the member list`);
    return act(
      journal,
      { kind: 'forgetEntry', id: newId },
      `member ${newId} is no longer in the member list`,
    );
  }
  const hasUnexpectedData =
    data.wal.kind === 'unreadable' ||
    (data.wal.kind === 'present' &&
      (data.wal.memberId !== newId || data.wal.clusterId !== journal.clusterId));
  if (hasUnexpectedData) {
    if (!isStopped(observed)) return act(journal, { kind: 'stopEtcd' }, 'etcd started with an unexpected ID');
    if (data.fileSystem === 'other')
      return blockOutcome(
        'resumeRepair/otherDisk',
        'the data directory is on a different file system than before',
      );
    return quarantine(observed, journal, 'the data does not belong to the new member');
  }
  // The member started and then lost its data. It may have voted or acknowledged writes, so its ID must not be reused.
  if (data.wal.kind === 'none' && entry.started)
    return rollBack(
      observed,
      journal,
      cluster,
      newId,
      'the new member lost its data after it started serving',
    );
  if (data.wal.kind === 'none' && journal.joining && isStopped(observed))
    return rollBack(
      observed,
      journal,
      cluster,
      newId,
      'the new member has no WAL but may already have run, so it cannot be restarted safely',
    );
  if (data.wal.kind === 'none' && data.fileSystem === 'other')
    return blockOutcome(
      'resumeRepair/otherDisk',
      'the data directory is on a different file system than before',
    );
  if (data.wal.kind === 'none') return firstStart(observed, journal, cluster, newId);
  // Restore damaged files before treating the join as failed.
  const restored = restoreBefore(observed, journal);
  if (restored !== undefined) return restored;
  const tries = failedJoin(observed) ?? isAbandoned(observed, journal, cluster, newId);
  if (tries !== undefined) return rollBack(observed, journal, cluster, newId, tries);
  if (isStopped(observed)) return planStart('repair', observed);
  const late = startsLate(observed, cluster, newId);
  if (late !== undefined) return act(journal, { kind: 'restartEtcd' }, late);
  if (own.kind !== 'answers' || own.memberId !== newId) {
    const why = own.kind === 'silent' ? own.why : service.kind;
    return blockOutcome('resumeRepair', `waiting for member ${newId} to respond (${why})`, {
      lastEnd: exits.text.slice(0, 200),
    });
  }
  if (entry.role === 'learner') {
    const guard = guardPromote(cluster, newId);
    if (BigInt(own.appliedIndex) * 10n < BigInt(cluster.leaderIndex) * 9n) {
      return blockOutcome(
        'resumeRepair',
        `the learner has applied ${own.appliedIndex} of ${cluster.leaderIndex} raft entries`,
      );
    }
    return guard.ok
      ? act(journal, { kind: 'promote', id: newId }, formatGuardReasons([guard]))
      : blockOutcome(`resumeRepair/${guardFailureCause([guard])}`, formatGuardReasons([guard]));
  }
  return own.healthy
    ? act(journal, { kind: 'finishRepair', id: newId }, 'the new member serves linearizable reads')
    : blockOutcome('resumeRepair', `waiting for member ${newId} to serve a linearizable read`);
}

/**
 * Detects a joining member that is stuck in startup. Returns the reason to restart it, or undefined if no restart is
 * needed.
 *
 * etcd starts serving clients once it applies the raft entry that publishes its name. If that entry arrives as part of
 * a snapshot, etcd misses it and waits 5 s plus two election timeouts before publishing the name again. A restart
 * avoids this wait.
 *
 * The member is restarted at most once, and only if it has the complete snapshot, has never responded, and is not
 * needed for quorum.
 */
function startsLate(
  { durations, service }: ObservedState,
  cluster: KnownClusterFacts,
  newId: MemberId,
): string | undefined {
  const isLate =
    (durations.nameCame ?? 0) >= nameMsMax && service.ineffectiveRestarts === 0 && !service.hasResponded;
  return isLate && guardQuorumWithout(cluster, newId).ok
    ? "the new member has received the leader's snapshot; restarting etcd avoids a startup delay of several seconds"
    : undefined;
}

/**
 * Rolls back a failed join by stopping and removing the new member, provided that the other voters have quorum without
 * it. If the member is a learner and disk space is low, its data is also deleted. The data must be deleted before the
 * member is removed, while the agent can still verify the member's role.
 */
function rollBack(
  observed: ObservedState,
  journal: RepairJournal,
  cluster: KnownClusterFacts,
  newId: MemberId,
  why: string,
): HealOutcome {
  const guard = guardQuorumWithout(cluster, newId);
  if (!guard.ok)
    return blockOutcome(
      `resumeRepair/${guardFailureCause([guard])}`,
      `${why}; ${formatGuardReasons([guard])}`,
    );
  if (!isStopped(observed)) return act(journal, { kind: 'stopEtcd' }, why);
  const freeSpace = guardFreeSpace(observed, cluster);
  const isLearner = cluster.members.some(({ id, role }) => id === newId && role === 'learner');
  // Never delete a voter's data, because the voter may have been part of the quorum that committed a write.
  if (!freeSpace.ok && isLearner && dataOf(observed, newId))
    return act(
      journal,
      { kind: 'removeReceived', id: newId },
      `${why}; deleting the new member's data to free disk space for the next attempt (${formatGuardReasons([freeSpace])})`,
    );
  return act(journal, { kind: 'takeBack', id: newId }, why);
}

/**
 * Starts the new member once every reachable peer lists it instead of the old member. A joining etcd gets its member ID
 * from the first peer that responds, so starting it sooner could give it the old ID.
 */
function firstStart(
  observed: ObservedState,
  journal: RepairJournal,
  cluster: KnownClusterFacts,
  newId: MemberId,
): HealOutcome {
  const { service } = observed;
  if (service.kind === 'masked') return blockOutcome('resumeRepair/masked', 'etcd.service is masked');
  // If another member was removed after etcd.conf was written, every restart fails in the same way. Meanwhile, the
  // unstarted member would block the other repairs.
  if (service.kind === 'restarting' && observed.exits.code === 'joinMismatch')
    return act(journal, { kind: 'stopEtcd' }, 'the member list in etcd.conf no longer matches the cluster');
  if (isEtcdRunning(observed) || service.kind === 'restarting' || service.kind === 'deactivating') {
    if (service.forMs < walMsMax)
      return blockOutcome('resumeRepair', 'etcd is starting and has not written its WAL yet');
    return act(
      journal,
      { kind: 'stopEtcd' },
      `etcd started ${formatDuration(service.forMs)} ago but has not written a WAL`,
    );
  }
  const stale = cluster.local.filter(
    ({ ids }) => !ids.includes(newId) || ids.some((id) => id === journal.oldId),
  );
  if (cluster.local.length === 0 || stale.length > 0) {
    const nodeNames = stale.map(({ node }) => node).join(', ') || 'a peer';
    return blockOutcome(
      'resumeRepair',
      `waiting for the new member to appear in the member list on ${nodeNames}`,
    );
  }
  const decision = decideDataUse('join', findHazards(observed));
  if (decision.kind !== 'permitted') return blockOutcome('resumeRepair', decision.why);
  return act(
    journal,
    { kind: 'startJoin', id: newId, permit: decision.permit },
    'the new member is in the member list on every reachable peer',
    {
      peers: cluster.local.length,
    },
  );
}

function failedJoin({
  stalledMs,
  policy,
  exits,
  service,
  disk,
  database,
}: ObservedState): string | undefined {
  if (database?.kind === 'damaged') return database.reason;
  if (disk.kind === 'checked' && disk.behind) return `the new member has lost raft log entries (${disk.why})`;
  if (stalledMs >= policy.joinStallMs)
    return `the new member has received no data for ${formatDuration(stalledMs)}`;
  const dies = service.kind === 'restarting' || service.kind === 'failed';
  if (dies && (exits.corruptInARow >= 3 || exits.code === 'tocommit'))
    return `etcd exited with: ${exits.text.slice(0, 200)}`;
  return undefined;
}

/**
 * Returns a reason to continue rolling back a failed join. Returns undefined if no rollback is in progress or the new
 * member is needed for quorum.
 *
 * The rollback is detected from the repair journal. The original failure can no longer be observed, because the member
 * has been stopped and its data may be partially deleted.
 */
function isAbandoned(
  observed: ObservedState,
  journal: RepairJournal,
  cluster: KnownClusterFacts,
  newId: MemberId,
): string | undefined {
  const isStoppedForIt = journal.stage === 'stopping' && isStopped(observed);
  return isStoppedForIt && guardQuorumWithout(cluster, newId).ok
    ? 'the new member failed to join'
    : undefined;
}

/** Whether etcd can safely start with the existing data. This depends on which rule triggered the repair. */
function usable({ rule, newId }: RepairJournal): boolean {
  return newId !== undefined || !['rejoinCorrupt', 'rejoinRolledBack'].includes(rule);
}

function dataOf({ data, localNode }: ObservedState, id: MemberId): boolean {
  return (
    data.wal.kind === 'present' && data.wal.memberId === id && data.wal.clusterId === localNode.clusterId
  );
}

/**
 * Decides whether to restart the stopped member while the repair is blocked, since the cluster may need it for quorum.
 * The member's data must be intact. The restart is delayed so that any leader election in progress can finish first.
 */
function mayServe(observed: ObservedState, journal: RepairJournal): boolean {
  const id = (journal.newId ?? journal.oldId) as MemberId;
  const waited = observed.stalledMs >= (journal.newId === undefined ? blockedMsMax : electionMsMax);
  const isUsable = usable(journal) || observed.database?.kind === 'overridden';
  return waited && isStopped(observed) && isUsable && dataOf(observed, id);
}

function act(
  journal: RepairJournal,
  next: HealStep,
  why: string,
  evidence: Readonly<Record<string, number | string>> = {},
): HealOutcome {
  return stepOutcome('resumeRepair', next, why, { begunBy: journal.rule, ...evidence });
}
