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
import type { RepairJournal } from '../../../host/state/repair-journal.js';
import { hasCorruptAlarm, hasPreviousClusterData, isStopped } from '../conditions.js';
import { guardAccess } from '../guards/access-rules.js';
import { guardDns } from '../guards/dns-rules.js';
import {
  failedGuards,
  guardFailureCause,
  guardMemberAdd,
  guardMemberReAdd,
  guardMode,
  guardPause,
  guardQuarantine,
  guardQuorumWithout,
  type KnownClusterFacts,
  localMemberEntry,
  unlessRequested,
} from '../guards/guards.js';
import type { ObservedState } from '../observed-state.js';
import { blockOutcome, type GuardResult, type HealOutcome } from '../step.js';
import { afterAdd } from './join-member.js';
import { act, dataOf, quarantine, restoreBefore } from './repair-steps.js';
import { planStart } from './start-rules.js';

/** If a repair is blocked for this long, the agent restarts the old member, provided that its data is still usable. */
const blockedMsMax = 10_000;
/** Maximum expected duration of a leader election on a healthy network. */
const electionMsMax = 3_000;
/** How long to attempt a leadership transfer before stopping the member anyway. */
const leadingMsMax = 5_000;
/** Initial delay before retrying a failed join. The delay doubles after each failure. */
const retryMsFirst = 5_000;
const retryMsMax = 300_000;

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
    ...guardQuarantine(observed),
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

/** Whether etcd can safely start with the existing data. This depends on which rule triggered the repair. */
function usable({ rule, newId }: RepairJournal): boolean {
  return newId !== undefined || !['rejoinCorrupt', 'rejoinRolledBack'].includes(rule);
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
