/**
 * The next step of a repair that has begun, from its journal and from what is true now. Nothing of the order is remembered:
 * an agent that was killed between any two steps arrives at the same next one.
 *
 * The order: hand the leadership over, stop etcd, remove the old entry, move the data aside, add a new entry, start under it,
 * promote it, verify. Preconditions stand at each step; every membership call is decided again, from a new observation, under
 * the lock.
 */
import type { MemberId } from '@etcd-agent/etcd';
import { timeText } from '@etcd-agent/protocol';
import type { Journal } from '../../host/journal.js';
import { guardAccess } from './access-rules.js';
import { hasCorruptAlarm, hasFormerData, isStopped, runs } from './conditions.js';
import type { Guard } from './guard.js';
import {
  causeOf,
  failing,
  guardAdd,
  guardForecast,
  guardFreeSpace,
  guardLosing,
  guardPause,
  guardPromote,
  type Known,
  ownEntry,
  sentence,
} from './guards.js';
import type { ObservedState } from './observed-state.js';
import { startChecked } from './own-rules.js';
import { block, type HealOutcome, type HealStep, step } from './step.js';

/** How long a repair that cannot go on, and whose data could still be used, waits before it is given up. */
const blockedMsMax = 10_000;
/** Longer than an election takes on any sound network. */
const electionMsMax = 3_000;
/** How long the leadership is offered to others before a member stops all the same. */
const leadingMsMax = 5_000;
/** A first start writes its WAL within a second; one that has not after this long hangs. */
const walMsMax = 60_000;
/** One that did hear of its name serves by the time that its database has it; so long it may take to answer. */
const nameMsMax = 200;
/** Between two tries of adding an entry; doubles with every entry that was taken back. */
const retryMsFirst = 5_000;
const retryMsMax = 300_000;

/** Later rules have no turn while a repair is under way, and without its files etcd does not start. */
function restoreBefore(observed: ObservedState, journal: Journal): HealOutcome | undefined {
  const { files } = observed;
  if (files.kind !== 'damaged' || runs(observed)) return undefined;
  return act(journal, { kind: 'restoreFiles' }, `${files.which.join(', ')} differ from what the agent keeps`);
}

function startAgain(observed: ObservedState, journal: Journal): HealOutcome {
  return restoreBefore(observed, journal) ?? startChecked('resumeRepair', observed);
}

export function continueRepair(observed: ObservedState, journal: Journal): HealOutcome {
  const { cluster } = observed;
  const oldId = journal.oldId as MemberId;
  if (cluster.kind === 'unknown') {
    const why = `the members cannot be read: ${cluster.why}`;
    return mayServe(observed, journal)
      ? startAgain(observed, journal)
      : block('resumeRepair', why, { answering: cluster.answering }, true);
  }
  const byHand = replacedByHand(observed, journal, cluster);
  if (byHand !== undefined)
    return act(
      journal,
      { kind: 'abandonRepair' },
      `its data is of member ${byHand}, which has this node's peer URLs in the list: it was replaced manually`,
    );
  if (journal.newId !== undefined) return afterAdd(observed, journal, cluster, journal.newId as MemberId);
  if (cluster.members.some(({ id }) => id === oldId)) return beforeRemoval(observed, journal, cluster, oldId);
  return beforeAdd(observed, journal, cluster, oldId);
}

/** The member that the WAL names, where it is in the list in this node's place and this repair knows nothing of it. */
function replacedByHand({ data, me }: ObservedState, journal: Journal, cluster: Known): MemberId | undefined {
  if (data.wal.kind !== 'present' || data.wal.clusterId !== journal.clusterId) return undefined;
  const { memberId } = data.wal;
  if (memberId === journal.oldId || memberId === journal.newId) return undefined;
  const entry = cluster.members.find(({ id }) => id === memberId);
  const same = entry !== undefined && [...entry.peerURLs].sort().join() === [...me.peerURLs].sort().join();
  return same ? memberId : undefined;
}

/**
 * Whether what is in the data dir is what this repair was begun to move aside: by the directory, or by the WAL in it. The
 * number of a device may be another after a boot.
 */
export function isToQuarantine(
  { data }: Pick<ObservedState, 'data'>,
  { condemned, oldId, clusterId }: Journal,
): boolean {
  const { dir, wal } = data;
  if (wal.kind === 'present' && wal.memberId === oldId && wal.clusterId === clusterId) return true;
  return condemned === null || dir === undefined || (dir.dev === condemned.dev && dir.ino === condemned.ino);
}

/** The old entry is still in the list: everything up to its removal. Until then the repair can be given up. */
function beforeRemoval(
  observed: ObservedState,
  journal: Journal,
  cluster: Known,
  oldId: MemberId,
): HealOutcome {
  const { own, durations, me, policy, access } = observed;
  if (journal.rule === 'rejoinDataGone' && dataOf(observed, oldId))
    return act(journal, { kind: 'abandonRepair' }, 'the data is there again');
  const serves = own.kind === 'answers' && own.memberId === oldId && own.healthy;
  if (journal.rule === 'rejoinCorrupt' && serves)
    return act(journal, { kind: 'abandonRepair' }, 'etcd serves on this data again');
  // A refusal is forgotten after a while: this member would be stopped for it again and again.
  if (journal.stage === 'removing' && serves && access.kind === 'refused')
    return act(journal, { kind: 'abandonRepair' }, guardAccess(observed).reason);
  if (journal.rule === 'rejoinHashDiffers' && observed.hashes.kind === 'equal')
    return act(journal, { kind: 'abandonRepair' }, 'all keys are equal again');
  const stopping: readonly Guard[] = [
    guardPause(observed),
    { guard: 'mode', ok: policy.mode === 'heal', reason: `mode is ${policy.mode}` },
    { guard: 'wanted', ok: me.unwantedBy === undefined, reason: me.unwantedBy ?? '' },
    guardAccess(observed),
    guardLosing(cluster, oldId),
    ...(journal.rule === 'rejoinHashDiffers' && hasCorruptAlarm(cluster)
      ? []
      : [guardForecast(observed, cluster, oldId)]),
  ];
  const failed = failing(stopping);
  if (failed.length > 0) {
    // Stopped by this repair, and needed now more than the repair is.
    return mayServe(observed, journal)
      ? startAgain(observed, journal)
      : block(`resumeRepair/${causeOf(failed, observed)}`, sentence(failed), {}, true);
  }
  const leads = own.kind === 'answers' && own.leader === own.memberId;
  // One that is about to be replaced too would only hand it back.
  const leaving = observed.peers.flatMap((peer) =>
    peer.kind === 'up' && peer.view.intent !== 'none' ? [peer.node] : [],
  );
  const transferee = cluster.members.find(
    ({ id, role, node }) =>
      role === 'voter' && id !== oldId && cluster.healthy.includes(id) && !leaving.includes(node),
  );
  if (leads && transferee !== undefined && (durations.leading ?? 0) < leadingMsMax)
    return act(journal, { kind: 'moveLeader', to: transferee.id }, 'this member leads');
  if (!isStopped(observed)) return act(journal, { kind: 'stopVoter' }, 'its member is about to be removed');
  return act(journal, { kind: 'removeMember', id: oldId }, sentence([guardLosing(cluster, oldId)]));
}

/** The old entry is gone: the way back is gone too, and every step from here is repeated until it works. */
function beforeAdd(observed: ObservedState, journal: Journal, cluster: Known, oldId: MemberId): HealOutcome {
  const { data, stalledMs } = observed;
  if (!isStopped(observed)) return act(journal, { kind: 'stopEtcd' }, 'its member has been removed');
  if (observed.me.unwantedBy !== undefined)
    return act(journal, { kind: 'abandonRepair' }, observed.me.unwantedBy);
  if (data.kind === 'unknown')
    return block('resumeRepair/dataDirUnseen', `the data dir cannot be seen: ${data.why}`);
  if (data.fileSystem === 'other')
    return block('resumeRepair/otherDisk', 'another file system is in the place of the data dir');
  const isOthers = data.wal.kind === 'present' && data.wal.clusterId !== journal.clusterId;
  if (data.wal.kind === 'present' && isOthers && !hasFormerData(observed))
    return block('resumeRepair', `the WAL is of cluster ${data.wal.clusterId}: it is not moved`);
  if (data.content && !journal.joining && !isToQuarantine(observed, journal)) {
    return block(
      'resumeRepair',
      `${journal.condemned?.path} is not the directory that was condemned: look at it, and if it can go, move it away yourself`,
    );
  }
  if (data.content) return act(journal, { kind: 'quarantineData' }, 'its data belongs to a removed member');
  const entry = ownEntry(cluster, observed);
  if (entry !== undefined) {
    if (entry.started && entry.role === 'voter') return removeFormer(observed, journal, cluster, entry.id);
    return act(journal, { kind: 'adoptEntry', id: entry.id }, 'an entry of this node is waiting for it');
  }
  const failed = failing(guardAdd(cluster, observed, oldId));
  if (failed.length > 0) return block(`resumeRepair/${causeOf(failed, observed)}`, sentence(failed));
  const waitMs =
    journal.attempts === 0 ? 0 : Math.min(retryMsFirst * 2 ** (journal.attempts - 1), retryMsMax);
  if (stalledMs < waitMs)
    return block('resumeRepair', `try ${journal.attempts + 1} begins in ${timeText(waitMs - stalledMs)}`);
  const role = observed.me.learners ? 'learner' : 'voter';
  return act(journal, { kind: 'addMember', role }, sentence(guardAdd(cluster, observed, oldId)));
}

/**
 * A started voter with this node's peer URL that this node does not remember: a member it was meanwhile, on a disk that is
 * not this one. It is taken out like the old one, but only when nobody has seen it alive for long enough.
 */
function removeFormer(observed: ObservedState, journal: Journal, cluster: Known, id: MemberId): HealOutcome {
  const inactiveMs = observed.durations[`inactive:${id}`] ?? 0;
  if (inactiveMs < observed.policy.replaceMs) {
    return block(
      'resumeRepair/twoHosts',
      `member ${id} has this node's peer URL and has been started: two hosts under one name?`,
      { inactiveMs },
    );
  }
  const failed = failing([guardLosing(cluster, id), guardForecast(observed, cluster, id)]);
  if (failed.length > 0) return block(`resumeRepair/${causeOf(failed, observed)}`, sentence(failed));
  return act(journal, { kind: 'removeMember', id }, `member ${id} of this node has been inactive`, {
    inactiveMs,
  });
}

/** An entry was added: start under it, and under no other. */
function afterAdd(observed: ObservedState, journal: Journal, cluster: Known, newId: MemberId): HealOutcome {
  const { data, service, own, exits } = observed;
  const entry = cluster.members.find(({ id }) => id === newId);
  if (entry === undefined) {
    if (!isStopped(observed))
      return act(journal, { kind: 'stopEtcd' }, `entry ${newId} is gone from the list`);
    return act(journal, { kind: 'forgetEntry', id: newId }, `entry ${newId} is gone from the list`);
  }
  const strange =
    data.wal.kind === 'unreadable' ||
    (data.wal.kind === 'present' &&
      (data.wal.memberId !== newId || data.wal.clusterId !== journal.clusterId));
  if (strange) {
    if (!isStopped(observed)) return act(journal, { kind: 'stopEtcd' }, 'it has started under another id');
    if (data.fileSystem === 'other')
      return block('resumeRepair/otherDisk', 'another file system is in the place of the data dir');
    return act(journal, { kind: 'quarantineData' }, 'what it has written is not of the new member');
  }
  // An entry has a name once its etcd has served: what was promised under it is gone with its data.
  if (data.wal.kind === 'none' && entry.started)
    return takeBack(observed, journal, cluster, newId, 'it has served, and its data is gone again');
  if (data.wal.kind === 'none' && journal.joining && isStopped(observed))
    return takeBack(observed, journal, cluster, newId, 'it may have run, and there is no WAL');
  if (data.wal.kind === 'none' && data.fileSystem === 'other')
    return block('resumeRepair/otherDisk', 'another file system is in the place of the data dir');
  if (data.wal.kind === 'none') return firstStart(observed, journal, cluster, newId);
  // Before tries are counted.
  const restored = restoreBefore(observed, journal);
  if (restored !== undefined) return restored;
  const tries = failedJoin(observed) ?? isAbandoned(observed, journal, cluster, newId);
  if (tries !== undefined) return takeBack(observed, journal, cluster, newId, tries);
  if (isStopped(observed)) return startChecked('resumeRepair', observed);
  const late = startsLate(observed, cluster, newId);
  if (late !== undefined) return act(journal, { kind: 'restartEtcd' }, late);
  if (own.kind !== 'answers' || own.memberId !== newId) {
    const why = own.kind === 'silent' ? own.why : service.kind;
    return block('resumeRepair', `waiting for member ${newId} to answer (${why})`, {
      lastEnd: exits.text.slice(0, 200),
    });
  }
  if (entry.role === 'learner') {
    const guard = guardPromote(cluster, newId);
    if (BigInt(own.appliedIndex) * 10n < BigInt(cluster.leaderIndex) * 9n) {
      return block('resumeRepair', `it has applied ${own.appliedIndex} of ${cluster.leaderIndex} entries`);
    }
    return guard.ok
      ? act(journal, { kind: 'promote', id: newId }, sentence([guard]))
      : block(`resumeRepair/${causeOf([guard], observed)}`, sentence([guard]));
  }
  return own.healthy
    ? act(journal, { kind: 'finishRepair', id: newId }, 'a linearizable read goes through it')
    : block('resumeRepair', `waiting for a linearizable read through member ${newId}`);
}

/**
 * etcd serves clients once it has heard from the log that the cluster knows its name. Where that came with the leader's data instead, it
 * asks again after 5 s and two election timeouts; one that is started again asks at once. Preconditions: it has all of that data, and
 * has never answered: one that has is busy; the others are enough without it; it was not restarted for this before.
 */
function startsLate(
  { durations, service }: ObservedState,
  cluster: Known,
  newId: MemberId,
): string | undefined {
  const isLate = (durations.nameCame ?? 0) >= nameMsMax && service.vainRestarts === 0 && !service.hasAnswered;
  return isLate && guardLosing(cluster, newId).ok
    ? 'it has the data, and etcd would wait for seconds before it serves'
    : undefined;
}

/**
 * Preconditions: the others are enough without it, before it is stopped and before it is removed. Its data goes before its entry where it
 * is a learner's and in the way: then the list still says so.
 */
function takeBack(
  observed: ObservedState,
  journal: Journal,
  cluster: Known,
  newId: MemberId,
  why: string,
): HealOutcome {
  const guard = guardLosing(cluster, newId);
  if (!guard.ok) return block(`resumeRepair/${causeOf([guard], observed)}`, `${why}; ${sentence([guard])}`);
  if (!isStopped(observed)) return act(journal, { kind: 'stopEtcd' }, why);
  const room = guardFreeSpace(observed, cluster);
  const isLearner = cluster.members.some(({ id, role }) => id === newId && role === 'learner');
  // Of what a voter had, others may have counted on it.
  if (!room.ok && isLearner && dataOf(observed, newId))
    return act(
      journal,
      { kind: 'removeReceived', id: newId },
      `${why}; what it has received takes the room of the next try (${sentence([room])})`,
    );
  return act(journal, { kind: 'takeBack', id: newId }, why);
}

/**
 * etcd takes its id from the first peer that answers it, and that peer may not know of the change yet: it is started only
 * when every peer that answers lists the new entry and not the old one.
 */
function firstStart(observed: ObservedState, journal: Journal, cluster: Known, newId: MemberId): HealOutcome {
  const { service } = observed;
  if (service.kind === 'masked') return block('resumeRepair/masked', 'etcd.service is masked');
  if (runs(observed) || service.kind === 'restarting' || service.kind === 'deactivating') {
    if (service.forMs < walMsMax)
      return block('resumeRepair', 'etcd is starting and has not written its WAL yet');
    return act(journal, { kind: 'stopEtcd' }, `no WAL ${timeText(service.forMs)} after its start`);
  }
  const stale = cluster.local.filter(
    ({ ids }) => !ids.includes(newId) || ids.some((id) => id === journal.oldId),
  );
  if (cluster.local.length === 0 || stale.length > 0) {
    const who = stale.map(({ node }) => node).join(', ') || 'nobody';
    return block('resumeRepair', `${who} does not list the new entry yet`);
  }
  return act(journal, { kind: 'startJoin', id: newId }, 'every peer that answers lists the new entry', {
    peers: cluster.local.length,
  });
}

function failedJoin({ stalledMs, policy, exits, service, disk }: ObservedState): string | undefined {
  if (disk.kind === 'checked' && disk.behind)
    return `its disk is behind what others remember of it (${disk.why})`;
  if (stalledMs >= policy.joinStallMs) return `it has received nothing for ${timeText(stalledMs)}`;
  const dies = service.kind === 'restarting' || service.kind === 'failed';
  if (dies && (exits.corruptInARow >= 3 || exits.code === 'tocommit'))
    return `it ends with: ${exits.text.slice(0, 200)}`;
  return undefined;
}

/**
 * Whether this repair has stopped the new member, which it does only to take it back: what spoke against it is not seen any more then, and
 * what it has received may be half removed. Preconditions: the others are still enough without it.
 */
function isAbandoned(
  observed: ObservedState,
  journal: Journal,
  cluster: Known,
  newId: MemberId,
): string | undefined {
  const isStoppedForIt = journal.stage === 'stopping' && isStopped(observed);
  return isStoppedForIt && guardLosing(cluster, newId).ok ? 'its join has failed' : undefined;
}

/** Rules whose evidence does not say that the data itself is bad. */
function usable({ rule, newId }: Journal): boolean {
  return newId !== undefined || !['rejoinCorrupt', 'rejoinRolledBack'].includes(rule);
}

function dataOf({ data, me }: ObservedState, id: MemberId): boolean {
  return data.wal.kind === 'present' && data.wal.memberId === id && data.wal.clusterId === me.clusterId;
}

/**
 * The repair cannot go on, perhaps for want of this very member: one that was stopped or has joined, and whose data is whole,
 * is started again, after a while in which an election would be over.
 */
function mayServe(observed: ObservedState, journal: Journal): boolean {
  const id = (journal.newId ?? journal.oldId) as MemberId;
  const waited = observed.stalledMs >= (journal.newId === undefined ? blockedMsMax : electionMsMax);
  return waited && isStopped(observed) && usable(journal) && dataOf(observed, id);
}

function act(
  journal: Journal,
  next: HealStep,
  why: string,
  evidence: Readonly<Record<string, number | string>> = {},
): HealOutcome {
  return step('resumeRepair', next, why, { begunBy: journal.rule, ...evidence });
}
