/**
 * The rules over this node's own etcd, its data and its files, but for its replacement: what is started, restarted, restored,
 * and what is not touched.
 */
import { type Evidence, timeText, type WaitName, type WaitRule } from '@etcd-agent/protocol';
import { isIsolated, isStopped, myId, runs, stoppedByHand, unasked } from './conditions.js';
import { crashCause } from './crash-causes.js';
import { guardLosing, guardPromote } from './guards.js';
import type { ObservedState } from './observed-state.js';
import { block, type HealOutcome, nothing, report, step } from './step.js';

/** How old a comparison of the disk with what others remember may be. */
const comparedMsMax = 10_000;
/** For how long another agent that answers is waited for where the others have a quorum: what counts is with them. */
const askMsMax = 5_000;
/**
 * The same where nobody has one. This etcd could be what makes it: on an older disk, with a member that lacks the last writes,
 * it would take them back. Hosts that lost power together come back minutes apart; that agents are not heard any more at all must
 * not keep a cluster down for good.
 */
const unaskedMsMax = 5 * 60_000;
/** Where some answer, which may all have been away when the last writes were made, it is waited no longer than this for the rest. */
const someUnaskedMsMax = 60_000;
const backoffMsMax = 60_000;
/** Disks that are waited for most of the time explain an etcd that does not answer. */
const ioPressureMax = 60;
/** An etcd that was killed comes back by itself: only one that goes on crashing has a cause that is worth a word. */
const unknownCrashesMin = 3;
/** One that cannot start ends sooner than this, on a busy host too. */
const crashMsMax = 5_000;
/** How often the uptime that a hanging etcd is given doubles: half an hour where it is a minute. */
const hangDoublingsMax = 5;

/** The WAL is of another cluster: whatever it is, it is not ours to start or to move. */
export function foreignData({ data, me }: ObservedState): HealOutcome {
  if (data.wal.kind !== 'present' || data.wal.clusterId === me.clusterId) return nothing;
  if (me.former.includes(data.wal.clusterId)) return nothing;
  return block(
    'foreignData',
    `the WAL is of cluster ${data.wal.clusterId}, this node belongs to ${me.clusterId}: look at it, then move it away yourself`,
  );
}

/**
 * Preconditions: the WAL's member is in a linearizable list with exactly this node's peer URLs, though another is
 * remembered: somebody has replaced the member by hand. A copy of another node's data has that node's URLs.
 */
export function adoptMember({ data, me, cluster }: ObservedState): HealOutcome {
  if (data.wal.kind !== 'present' || data.wal.memberId === me.memberId) return nothing;
  if (data.wal.clusterId !== me.clusterId) return nothing;
  const { memberId } = data.wal;
  if (cluster.kind === 'unknown')
    return block(
      'adoptMember',
      `the WAL is of member ${memberId}, remembered is ${me.memberId}; ${cluster.why}`,
    );
  const entry = cluster.members.find(({ id }) => id === memberId);
  if (entry === undefined) return nothing;
  const same = [...entry.peerURLs].sort().join() === [...me.peerURLs].sort().join();
  return same
    ? step(
        'adoptMember',
        { kind: 'adoptMember', id: memberId },
        `member ${memberId} has this node's peer URLs in the list`,
      )
    : block(
        'adoptMember',
        `the WAL is of member ${memberId}, which is ${entry.node || entry.name}: a copy of that node's data is not started here`,
      );
}

/** The address that the cluster knows this node by is not on this host: it may be a clone. */
export function wrongAddress(observed: ObservedState): HealOutcome {
  if (observed.me.addressHere) return nothing;
  const reason = `${observed.me.peerURLs.join(', ')} is no address of this host: it may be a clone, or its address has changed`;
  return runs(observed) ? report('wrongAddress', reason) : block('wrongAddress', reason);
}

/** Preconditions: the agent's copies are whole, and etcd.conf or a PEM file under /etc/etcd is not what they say. */
export function restoreFiles(observed: ObservedState): HealOutcome {
  const { files } = observed;
  if (files.kind === 'damaged')
    return step(
      'restoreFiles',
      { kind: 'restoreFiles' },
      `${files.which.join(', ')} differ from what the agent keeps`,
    );
  if (files.kind === 'intact') return nothing;
  return runs(observed) ? report('restoreFiles', files.why) : block('restoreFiles', files.why);
}

/**
 * Preconditions: a WAL of this node's member; etcd is down and nobody starts it; its disk was compared with what others
 * remember and is not behind; enough others were asked, or waited for. Stopped by hand: after the waiting time; disabled or masked: never.
 */
export function startEtcd(observed: ObservedState): HealOutcome {
  const { service, data, policy } = observed;
  if (data.kind === 'unknown' && data.begun) {
    const reason = `the data dir cannot be looked at, which does not mean that it is empty: ${data.why}`;
    return runs(observed)
      ? report('startEtcd/dataDirUnseen', reason)
      : block('startEtcd/dataDirUnseen', reason);
  }
  // A WAL whose head cannot be read is etcd's to judge: it says so as it ends, and that is evidence.
  const damaged = data.wal.kind === 'unreadable' && data.begunHere;
  if (!isStopped(observed) || (data.wal.kind !== 'present' && !damaged)) return nothing;
  if (data.wal.kind === 'present' && data.wal.memberId !== observed.me.memberId)
    return block(
      'startEtcd',
      `the WAL is of member ${data.wal.memberId}, which is in no list of the cluster`,
    );
  if (service.kind === 'missing')
    return block('startEtcd/noService', 'there is no etcd service on this host');
  if (service.kind === 'masked' || service.enabled === 'no')
    return block('startEtcd/masked', `etcd.service is ${service.kind === 'masked' ? 'masked' : 'disabled'}`);
  if (stoppedByHand(observed) && service.forMs < policy.stoppedMs)
    return block(
      'startEtcd/stoppedByHand',
      `stopped by hand; started again in ${timeText(policy.stoppedMs - service.forMs)}`,
      {
        forMs: service.forMs,
      },
    );
  return startChecked('startEtcd', observed);
}

/**
 * A start after the waiting time of former ones that did not last, and after the disk was compared, a moment ago, with what
 * others remember, or they were waited for. Preconditions: etcd is down, and its data is of this node's member.
 */
export function startChecked(rule: WaitRule, observed: ObservedState): HealOutcome {
  const { service, disk, peers, me } = observed;
  if (me.versionObjection !== undefined) return block(`${rule}/versionSkipped`, me.versionObjection);
  const waitMs =
    service.failedStarts === 0 ? 0 : Math.min(1_000 * 2 ** (service.failedStarts - 1), backoffMsMax);
  if (service.forMs < waitMs)
    return block(
      `${rule}/${crashCause(observed)}`,
      `start ${service.failedStarts + 1} in ${timeText(waitMs - service.forMs)}: ${observed.exits.text.slice(0, 200)}`,
      whereItSays(observed),
    );
  if (disk.kind === 'notChecked' || disk.forMs > comparedMsMax)
    return step(rule, { kind: 'checkDisk' }, 'where its WAL ends is compared with what others remember');
  if (disk.behind) return block(`${rule}/diskBehind`, `${disk.why}, which is behind what others remember`);
  const asks = asksOn(observed);
  if (asks !== undefined)
    return block(
      `${rule}/askingOthers`,
      `asking the other agents where this member was: ${asks.why}; started all the same in ${timeText(asks.forMs)}; ${disk.why}`,
      Object.fromEntries(
        peers.flatMap((peer) => (peer.kind === 'silent' ? [[peer.node, peer.why.slice(0, 200)]] : [])),
      ),
    );
  return step(rule, { kind: 'startEtcd' }, `${disk.why}, and no agent remembers more${notAsked(observed)}`, {
    asked: peers.filter(({ kind }) => kind === 'up').length,
  });
}

/** For how long other agents are waited for yet that could say where this member was, and why; undefined: enough were asked. */
function asksOn(observed: ObservedState): { readonly forMs: number; readonly why: string } | undefined {
  const { cluster, durations } = observed;
  const wait = (forMs: number, why: string) => (forMs > 0 ? { forMs, why } : undefined);
  const alone = isIsolated(observed);
  if (cluster.kind === 'known')
    return alone ? wait(askMsMax - (durations.alone ?? 0), 'none answers') : undefined;
  const silent = unasked(observed);
  if (silent.length === 0) return undefined;
  // In all, so that agents that come and go do not begin it anew.
  const inAllMs = unaskedMsMax - (durations.unasked ?? 0);
  if (alone) return wait(inAllMs, 'none answers, and no quorum is seen');
  return wait(
    Math.min(someUnaskedMsMax - (durations.someUnasked ?? 0), inAllMs),
    `no quorum is seen; the last one may have been this node with ${namesOf(silent)}, not heard yet`,
  );
}

/** Who could not be asked, for the record. */
function notAsked(observed: ObservedState): string {
  const { cluster, durations } = observed;
  const seesQuorum = cluster.kind === 'known';
  if (isIsolated(observed))
    return `; no other agent could be asked for ${timeText((seesQuorum ? durations.alone : durations.unasked) ?? 0)}`;
  const silent = seesQuorum ? [] : unasked(observed);
  return silent.length === 0
    ? ''
    : `; ${namesOf(silent)} could not be asked for ${timeText(durations.unasked ?? 0)}`;
}

function namesOf(peers: ObservedState['peers']): string {
  return peers.map(({ node }) => node).join(', ');
}

/**
 * Preconditions: etcd runs, for long enough, twice as long after each restart that was in vain, and has not answered for long
 * enough; the disk does not explain it; the others
 * have a quorum without it.
 */
export function unhang(observed: ObservedState): HealOutcome {
  const { durations, policy, service, cluster, me } = observed;
  const silentMs = durations.silent ?? 0;
  // One that reads a long log back at its start must get to the end of it some day.
  const uptimeMs = policy.hangUptimeMs * 2 ** Math.min(service.vainRestarts, hangDoublingsMax);
  if (silentMs === 0 || service.upMs < policy.hangUptimeMs) return nothing;
  const seesIt = observed.peers.find(
    (peer) =>
      peer.kind === 'up' && peer.view.sights.some(({ node, etcd }) => node === me.node && etcd === 'healthy'),
  );
  const evidence = {
    silentMs,
    upMs: service.upMs,
    ioPressure: me.ioPressure ?? -1,
    ...whereItSays(observed),
  };
  const waits = (why: string, name: WaitName = 'unhang') =>
    report(name, `etcd runs and does not answer, for ${timeText(silentMs)}; ${why}`, evidence);
  // A restart would change nothing.
  if (!me.certificate.usable) return waits(me.certificate.why, 'unhang/certificate');
  if (silentMs < policy.hangMs) return waits(`restarted after ${timeText(policy.hangMs)}`);
  if (service.upMs < uptimeMs)
    return waits(
      `it has not answered since it was restarted: left alone until it has run for ${timeText(uptimeMs)}`,
    );
  if (seesIt !== undefined) return waits(`${seesIt.node} sees it healthy: look at the way from here to it`);
  if (observed.data.busy !== '')
    return waits(`${observed.data.busy} says that it is at work on its database`);
  if ((me.ioPressure ?? 0) > ioPressureMax)
    return waits(`its disk is waited for ${me.ioPressure} % of the time`);
  if (cluster.kind === 'unknown') return waits(cluster.why, 'unhang/quorum');
  const guard = guardLosing(cluster, myId(observed));
  if (!guard.ok) return waits(guard.reason);
  return step('unhang', { kind: 'restartEtcd' }, `etcd has not answered for ${timeText(silentMs)}`, evidence);
}

/**
 * Nothing is done: whoever restarts etcd goes on. Said where it crashes again and again, or once in words that are known. Damaged
 * data has a rule of its own.
 */
export function etcdCrashes(observed: ObservedState): HealOutcome {
  const { crashes, exits, own, service } = observed;
  // It got further this time, and may only lack the others.
  if (service.kind === 'active' && service.upMs > crashMsMax) return nothing;
  const cause = crashCause(observed);
  if (crashes.inARow === 0 || exits.corruptInARow > 0 || (own.kind === 'answers' && own.healthy))
    return nothing;
  if (crashes.inARow < unknownCrashesMin && cause === 'startsFail') return nothing;
  const times = crashes.inARow === 1 ? 'once' : `${crashes.inARow} times in a row`;
  const words = (crashes.notStarted ?? exits.text).slice(0, 300);
  return report(
    `etcdCrashes/${cause}`,
    `etcd has ended ${times}; next start in ${timeText(crashes.againInMs ?? 0)}; ${words === '' ? 'no reason found in its log yet' : `its last words: ${words}`}`,
    { ends: crashes.inARow, ...whereItSays(observed) },
  );
}

/** For the advice that the coordinator gives; it knows of the journal. */
function whereItSays({ service }: ObservedState): Evidence {
  return service.logCommand === undefined ? {} : { log: service.logCommand };
}

/**
 * Preconditions: no repair is under way, and this node's own member has been a learner for the waiting time of a removal:
 * whoever added it, by hand perhaps, does not promote it.
 */
export function promoteLearner({ cluster, own, durations, policy }: ObservedState): HealOutcome {
  const learnerMs = durations.ownLearner ?? 0;
  if (cluster.kind === 'unknown' || own.kind !== 'answers' || learnerMs === 0) return nothing;
  const guard = guardPromote(cluster, own.memberId);
  if (learnerMs < policy.removedMs || !guard.ok)
    return report(
      'promoteLearner',
      `this member is a learner; promoted after ${timeText(policy.removedMs)}; ${guard.reason}`,
      { learnerMs },
    );
  return step('promoteLearner', { kind: 'promote', id: own.memberId }, guard.reason, { learnerMs });
}
