/** Plans the last phase of a repair: starts, promotes and verifies the new member, or rolls back its failed join. */

import type { MemberId } from '@etcd-agent/etcd';
import { formatDuration, formatGuardReasons } from '@etcd-agent/protocol';
import { decideDataUse } from '../../../host/plan/data-use.js';
import type { RepairJournal } from '../../../host/state/repair-journal.js';
import { isEtcdRunning, isStopped } from '../conditions.js';
import {
  guardFailureCause,
  guardFreeSpace,
  guardPromote,
  guardQuorumWithout,
  type KnownClusterFacts,
} from '../guards/guards.js';
import { findHazards } from '../hazards.js';
import type { ObservedState } from '../observed-state.js';
import { blockOutcome, type HealOutcome } from '../step.js';
import { act, dataOf, quarantine, restoreBefore } from './repair-steps.js';
import { planStart } from './start-rules.js';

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

/**
 * Plans the repair steps that follow the addition of the new member. From this point on, etcd must run only under the
 * new member ID.
 */
export function afterAdd(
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
    const state = why.includes('ECONNREFUSED') ? 'etcd is not listening yet' : why;
    return blockOutcome('resumeRepair', `waiting for member ${newId} to respond (${state})`, {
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
  // The restart would make the operator's systemctl command fail.
  if (service.isStartShared) return undefined;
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
