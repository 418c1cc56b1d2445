/**
 * Why a node's member would have to be replaced: one function per situation, each with its evidence. Whether it may begin is
 * for the guards; what cannot be evidence (silence, an alarm, an unknown message) is in no function here.
 */
import { type MemberId, quorum } from '@etcd-agent/etcd';
import { type Evidence, timeText, type WaitRule } from '@etcd-agent/protocol';
import { formerWords, hasCorruptAlarm, hasFormerData, isStopped, myId, stoppedByHand } from './conditions.js';
import { countsWithout, ownEntry } from './guards.js';
import type { ObservedState } from './observed-state.js';
import { block, type HealOutcome, nothing, report, step } from './step.js';

export interface RejoinEvidence {
  readonly kind: 'evidence';
  readonly oldId: MemberId;
  readonly why: string;
  readonly evidence: Evidence;
  /** A CORRUPT alarm refuses writes, so there is no lock, and the forecast does not count: nothing works until it is healed. */
  readonly alarmed: boolean;
}
export type Found = RejoinEvidence | HealOutcome;

/** How many starts must end in a message of damaged data before it is believed. */
export const corruptExitsMin = 3;
/** While an older disk waits for a person, who may put the right one in its place. */
const readAgainMs = 60_000;

type RejoinRule = Extract<WaitRule, `rejoin${string}` | 'replaceMember'>;

/** In the order in which they are asked; the name is the rule's. */
export const rejoinRules: Readonly<Record<RejoinRule, (observed: ObservedState) => Found>> = {
  rejoinFormer,
  rejoinMisled,
  rejoinReplaced,
  rejoinDataGone,
  rejoinCorrupt,
  rejoinRolledBack,
  rejoinRemoved,
  rejoinHashDiffers,
  replaceMember,
};

/**
 * Preconditions: etcd does not run, and its WAL is of a cluster that the spec itself names as a former one: this node was away
 * while an operator restored the others.
 */
function rejoinFormer(observed: ObservedState): Found {
  if (!hasFormerData(observed)) return nothing;
  const why = formerWords(observed);
  const { me, cluster } = observed;
  if (!isStopped(observed)) return block('rejoinFormer', `${why}: waiting for its etcd to end`);
  if (me.unwantedBy !== undefined) return block('rejoinFormer/wanted', `${why}; ${me.unwantedBy}`);
  if (cluster.kind === 'unknown') return block('rejoinFormer/quorum', `${why}; ${cluster.why}`, {}, true);
  const oldId = memberToReplace(observed);
  return oldId === undefined ? twoHosts(observed, 'rejoinFormer') : found(oldId, why, {});
}

/**
 * Preconditions: etcd was started on this empty directory to join another cluster, and its WAL is of this one: its peers had changed
 * over to it just then, and gave it the id of a member that has forgotten what it had.
 */
function rejoinMisled({ data, me }: ObservedState): Found {
  const { wal } = data;
  if (!data.begunForOther || wal.kind !== 'present' || wal.clusterId !== me.clusterId) return nothing;
  const why = `etcd began here on nothing, for another cluster, and took the id of member ${wal.memberId} from its peers`;
  return found(wal.memberId, why, {});
}

/** Preconditions: the spec names a member whose place this node takes; nothing was ever begun here; nobody sees it alive. */
function rejoinReplaced({ me, data, durations, cluster, policy }: ObservedState): Found {
  const id = me.replaces;
  if (id === undefined || data.begunHere || data.wal.kind !== 'none') return nothing;
  if (data.content || data.kind === 'unknown')
    return block(
      'rejoinReplaced',
      `the data dir is not empty: ${data.why || 'it holds things this agent did not make'}`,
    );
  if (cluster.kind === 'unknown') return block('rejoinReplaced/quorum', cluster.why, {}, true);
  const inList = cluster.members.some((member) => member.id === id);
  const inactiveMs = durations[`inactive:${id}`] ?? 0;
  if (inList && inactiveMs < policy.replaceMs) {
    return block(
      'rejoinReplaced',
      `member ${id}, whose place this host takes, must have been inactive for ${timeText(policy.replaceMs)}; an etcd that still answers means two hosts under one name`,
      { inactiveMs },
      true,
    );
  }
  return found(id, `this host takes the place of member ${id}`, { inactiveMs });
}

/** Preconditions: a WAL has been there and is not, for the evidence time, on the file system that was there before. */
function rejoinDataGone(observed: ObservedState): Found {
  const { durations, policy, data, service } = observed;
  const goneMs = durations.dataGone ?? 0;
  if (goneMs === 0 || data.kind === 'unknown') return nothing;
  if (data.fileSystem !== 'same') {
    return block(
      'newDisk',
      data.fileSystem === 'other'
        ? 'another file system is in the place of the data dir and holds no data: it may be an unmounted volume; if it is right: coordinator node accept-disk NODE'
        : 'it was never seen which file system the data was on; if this is the right one: coordinator node accept-disk NODE',
    );
  }
  const oldId = memberToReplace(observed);
  if (oldId === undefined) return twoHosts(observed, 'rejoinDataGone');
  if (stoppedByHand(observed) && service.forMs < policy.stoppedMs)
    return block(
      'rejoinDataGone',
      `etcd was stopped by hand, and its WAL is gone; looked at again in ${timeText(policy.stoppedMs - service.forMs)}`,
    );
  if (goneMs < policy.evidenceMs)
    return block('rejoinDataGone', `no WAL for ${timeText(goneMs)}`, { goneMs }, true);
  return found(oldId, 'the WAL that was in the data dir is gone', { goneMs, service: service.kind });
}

/**
 * Preconditions: three starts in a row, or one in the panic of a forgotten log, ended in a message known to mean damage; or three
 * ended in unknown words, and the files were read and are damaged. Or: etcd does not run, its WAL is damaged, and an agent remembers
 * more of this member than is left before the damage, where etcd may cut it off.
 */
function rejoinCorrupt(observed: ObservedState): Found {
  const { disk, exits, service } = observed;
  if (disk.kind === 'checked' && disk.behind && disk.damaged)
    return rejoinBehind('rejoinCorrupt', observed, disk);
  const enough = exits.code === 'tocommit' ? 1 : corruptExitsMin;
  if (exits.corruptInARow === 0 || service.kind === 'active') return nothing;
  const oldId = memberToReplace(observed);
  if (oldId === undefined) return twoHosts(observed, 'rejoinCorrupt');
  const evidence = {
    ends: exits.corruptInARow,
    needed: enough,
    code: exits.code,
    text: exits.text.slice(0, 300),
  };
  if (exits.corruptInARow < enough)
    return report(
      'rejoinCorrupt',
      `${exits.corruptInARow} of ${enough} starts ended in: ${exits.text.slice(0, 200)}`,
      evidence,
    );
  return found(
    oldId,
    exits.code === 'foundDamaged'
      ? `${exits.corruptInARow} starts ended in words that are not known, and ${exits.text}`
      : `${exits.corruptInARow} starts ended in a message of damaged data (${exits.code})`,
    evidence,
  );
}

/**
 * Preconditions: the end of its WAL, at which etcd does not run or has just started, is below what an agent remembers of this member;
 * the others have a quorum. Or: the WAL is of a member that was replaced before.
 */
function rejoinRolledBack(observed: ObservedState): Found {
  const { disk, cluster, data, me } = observed;
  const stale =
    cluster.kind === 'known' &&
    data.wal.kind === 'present' &&
    data.wal.clusterId === me.clusterId &&
    data.wal.memberId !== me.memberId &&
    !cluster.inSomeList.includes(data.wal.memberId) &&
    cluster.members.some(({ id }) => id === me.memberId);
  if (stale)
    return found(me.memberId, 'the data is of a member that this node was before its last repair', {});
  if (disk.kind !== 'checked' || !disk.behind) return nothing;
  return rejoinBehind('rejoinRolledBack', observed, disk);
}

/** Its disk lacks what this member has had: it joins anew where the others have a quorum, and a person must choose where not. */
function rejoinBehind(
  rule: 'rejoinCorrupt' | 'rejoinRolledBack',
  observed: ObservedState,
  { position, remembered, why: end, damaged, forMs }: Extract<ObservedState['disk'], { kind: 'checked' }>,
): Found {
  const { cluster } = observed;
  if (isStopped(observed) && forMs > readAgainMs)
    return step(rule, { kind: 'checkDisk' }, 'where its WAL ends is read again');
  const evidence = {
    term: position?.term ?? '',
    index: position?.index ?? '',
    rememberedTerm: remembered?.term ?? '',
    rememberedIndex: remembered?.index ?? '',
    by: remembered?.by ?? '',
  };
  const others = remembered === undefined ? '' : `, ${remembered.by} remembers index ${remembered.index}`;
  const why = `${end}${others}: ${damaged ? 'etcd would forget the rest' : 'the disk was rolled back'}`;
  const id = myId(observed);
  if (cluster.kind === 'unknown')
    return block(
      `${rule}/diskBehind`,
      `${why}; without a quorum of the others it is not started: a person must choose`,
      evidence,
      true,
    );
  const { n, healthy } = countsWithout(cluster, id);
  if (healthy < quorum(n))
    return block(`${rule}/diskBehind`, `${why}; ${healthy} of ${n} others are healthy`, evidence, true);
  return found(id, why, evidence);
}

/** Preconditions: for the waiting time no linearizable list of two other endpoints has this node; it is still wanted. */
function rejoinRemoved(observed: ObservedState): Found {
  const { durations, policy, me } = observed;
  const removedMs = durations.removed ?? 0;
  if (removedMs === 0 && !isDropped(observed)) return nothing;
  const id = myId(observed);
  if (me.unwantedBy !== undefined) {
    // etcd ends by itself here, and would be started again and again.
    if (!isStopped(observed)) return step('rejoinRemoved', { kind: 'stopEtcd' }, me.unwantedBy);
    return block('rejoinRemoved/wanted', `member ${id} was removed, and that is wanted: ${me.unwantedBy}`);
  }
  if (removedMs < policy.removedMs) {
    const inMs = policy.removedMs - removedMs;
    return report('rejoinRemoved', `member ${id} is in no list any more; it rejoins in ${timeText(inMs)}`, {
      removedMs,
    });
  }
  return found(id, `member ${id} was removed manually`, { removedMs });
}

/** The node has left the topology of its peers. Its certificates are revoked then, so etcd cannot report the removal to it. */
function isDropped({ me, cluster, peers }: ObservedState): boolean {
  if (me.unwantedBy === undefined || cluster.kind !== 'unknown') return false;
  return peers.some(
    (peer) =>
      peer.kind === 'up' &&
      peer.view.unwanted.includes(me.node) &&
      !peer.view.sights.some(({ node }) => node === me.node),
  );
}

/**
 * Preconditions: a quorum of equal hashes, and this node's alone differs, for the evidence time. They are compared while a CORRUPT
 * alarm is active, and now and then without one.
 */
function rejoinHashDiffers(observed: ObservedState): Found {
  const { hashes, durations, policy, cluster } = observed;
  const alarmed = hasCorruptAlarm(cluster);
  // Without an alarm they were found to differ before all were compared.
  if (hashes.kind === 'unclear' && !alarmed)
    return report('corruptAlarm', `the keys of the members differ; ${hashes.why}`);
  if (hashes.kind !== 'differ') return nothing;
  const id = myId(observed);
  const [other, ...more] = hashes.others;
  if (other !== id || more.length > 0)
    return report(
      'corruptAlarm',
      `the keys of ${hashes.others.join(', ')} differ from those of ${hashes.agreeing} others`,
    );
  const differsMs = durations.hashDiffers ?? 0;
  const evidence = { agreeing: hashes.agreeing, differsMs };
  if (differsMs < policy.evidenceMs)
    return report('rejoinHashDiffers', `its keys differ from those of ${hashes.agreeing} others`, evidence);
  return { ...found(id, `its keys alone differ from those of ${hashes.agreeing} others`, evidence), alarmed };
}

/** Preconditions: an operator has asked for it. */
function replaceMember(observed: ObservedState): Found {
  const { order } = observed;
  if (order === undefined) return nothing;
  return found(myId(observed), `asked for by ${order.by}`, {});
}

/**
 * The entry of this node that a repair removes: what it remembers, which need not be in the list any more. Where the list
 * has another started voter with this node's peer URL, that one, where this node's own etcd runs as it, or once nobody
 * has seen it alive for long enough; undefined until then.
 */
function memberToReplace(observed: ObservedState): MemberId | undefined {
  const id = myId(observed);
  const entry = observed.cluster.kind === 'known' ? ownEntry(observed.cluster, observed) : undefined;
  if (entry === undefined || entry.id === id || !entry.started || entry.role === 'learner') return id;
  // This node's own etcd runs as that member: somebody had replaced it by hand before its data went.
  if (observed.own.kind === 'answers' && observed.own.memberId === entry.id) return entry.id;
  return (observed.durations[`inactive:${entry.id}`] ?? 0) >= observed.policy.replaceMs
    ? entry.id
    : undefined;
}

function twoHosts(observed: ObservedState, rule: WaitRule): HealOutcome {
  return block(
    `${rule}/twoHosts`,
    `a started member with this node's peer URL is not ${myId(observed)}: two hosts under one name?`,
  );
}

function found(oldId: MemberId, why: string, evidence: Evidence): RejoinEvidence {
  return { kind: 'evidence', oldId, why, evidence, alarmed: false };
}
