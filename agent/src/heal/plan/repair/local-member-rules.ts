/**
 * Rules that restart the local etcd and restore its files. Starts are handled in start-rules.ts, and member replacement
 * in rejoin-evidence.ts.
 */
import { formatDuration, type WaitName } from '@etcd-agent/protocol';
import { isEtcdRunning, localMemberId } from '../conditions.js';
import { guardPromote, guardQuorumWithout } from '../guards/guards.js';
import type { ObservedState } from '../observed-state.js';
import { blockOutcome, type HealOutcome, noAction, reportOutcome, stepOutcome } from '../step.js';
import { crashCause, logCommandEvidence } from './crash-causes.js';

/** If I/O pressure exceeds this percentage and etcd is unresponsive, the disk is assumed to be the cause. */
const ioPressureMax = 60;
/**
 * Minimum number of consecutive unexplained crashes before the agent reports a problem. etcd recovers from a single
 * crash automatically.
 */
const unknownCrashesMin = 3;
/**
 * etcd is assumed to have started successfully once it has been running for this long. The value allows for a busy
 * host.
 */
const crashMsMax = 5_000;
/**
 * Maximum number of times that the grace period for a hung etcd is doubled. With a one-minute grace period, the wait
 * before a restart is capped at 32 minutes.
 */
const hangDoublingsMax = 5;
/** Without quorum, an overloaded member is harder to distinguish from a hung one, so `hangMs` is multiplied by this. */
const hangFactorWithoutQuorum = 3;
/** On a slow disk, etcd may need this many syncs before its counters show any progress. */
const syncsPerProgressMax = 10;

/** Blocks healing if the WAL belongs to another cluster. The agent must neither use nor move that data. */
export function foreignDataRule({ data, localNode }: ObservedState): HealOutcome {
  if (data.wal.kind !== 'present' || data.wal.clusterId === localNode.clusterId) return noAction;
  if (localNode.previousIds.includes(data.wal.clusterId)) return noAction;
  return blockOutcome(
    'foreignData',
    `the WAL belongs to cluster ${data.wal.clusterId}, but this node belongs to ${localNode.clusterId}; the agent does not move that data`,
  );
}

/**
 * Updates the stored member ID to match the WAL after an operator has replaced the member manually. A linearizable read
 * of the member list must confirm that the new member's peer URLs exactly match this node's. This rules out a data
 * directory copied from another node.
 */
export function adoptMemberRule({ data, localNode, cluster }: ObservedState): HealOutcome {
  if (data.wal.kind !== 'present' || data.wal.memberId === localNode.memberId) return noAction;
  if (data.wal.clusterId !== localNode.clusterId) return noAction;
  const { memberId } = data.wal;
  if (cluster.kind === 'unknown')
    return blockOutcome(
      'adoptMember',
      `the WAL belongs to member ${memberId}, but the agent expects ${localNode.memberId}; ${cluster.why}`,
    );
  const entry = cluster.members.find(({ id }) => id === memberId);
  if (entry === undefined) return noAction;
  const same = [...entry.peerURLs].sort().join() === [...localNode.peerURLs].sort().join();
  return same
    ? stepOutcome(
        'adoptMember',
        { kind: 'adoptMember', id: memberId },
        `member ${memberId} is listed with this node's peer URLs`,
      )
    : blockOutcome(
        'adoptMember',
        `the WAL belongs to member ${memberId} (${entry.node || entry.name}); refusing to start etcd on a copy of that node's data`,
      );
}

/**
 * Checks that the node's advertised address is assigned to this host. If it is not, the host may be a clone of the real
 * node.
 */
export function wrongAddressRule(observed: ObservedState): HealOutcome {
  if (observed.localNode.addressHere) return noAction;
  const reason = `${observed.localNode.peerURLs.join(', ')} is not an address of this host; the host may be a clone, or its address may have changed`;
  return isEtcdRunning(observed)
    ? reportOutcome('wrongAddress', reason)
    : blockOutcome('wrongAddress', reason);
}

/**
 * Restores etcd.conf and the PEM files in /etc/etcd if they differ from the agent's stored copies. A damaged copy is
 * restored from etcd's file. Nothing is restored if a copy is missing, or if both are damaged.
 */
export function restoreFilesRule(observed: ObservedState): HealOutcome {
  const { files } = observed;
  if (files.kind === 'damaged')
    return stepOutcome(
      'restoreFiles',
      { kind: 'restoreFiles' },
      `etcd configuration or TLS files differ from the agent's copies: ${files.which.join(', ')}`,
    );
  if (files.kind === 'intact') return noAction;
  return isEtcdRunning(observed)
    ? reportOutcome('restoreFiles', files.why)
    : blockOutcome('restoreFiles', files.why);
}

/**
 * Restarts a hung etcd, but only if:
 * - etcd has been running for `hangUptimeMs`. This threshold doubles after each restart that does not help.
 * - etcd has been unresponsive for `hangMs`, and neither disk activity nor an unusable certificate explains it.
 * - etcd's counters show no progress. A restart does not make a slow disk faster.
 * - No peer reports the member as healthy.
 * - The other voters have quorum without this member, or the quorum is already lost (see `mayRestoreQuorum`).
 */
export function restartHungEtcdRule(observed: ObservedState): HealOutcome {
  const { durations, policy, service, cluster, localNode } = observed;
  const unresponsiveMs = durations.silent ?? 0;
  // Back off exponentially, in case etcd just needs more time to replay a large WAL.
  const uptimeMs = policy.hangUptimeMs * 2 ** Math.min(service.ineffectiveRestarts, hangDoublingsMax);
  if (unresponsiveMs === 0 || service.upMs < policy.hangUptimeMs) return noAction;
  if (observed.maintenance?.running === 'defragment') return noAction;
  if (isProgressing(observed))
    return reportOutcome(
      'unhang',
      'etcd responds slowly, but it is applying writes, so it is not restarted',
      {
        silentMs: unresponsiveMs,
      },
    );
  const witness = observed.peers.find(
    (peer) =>
      peer.kind === 'up' &&
      peer.view.sights.some(({ node, etcd }) => node === localNode.node && etcd === 'healthy'),
  );
  const evidence = {
    silentMs: unresponsiveMs,
    upMs: service.upMs,
    ioPressure: localNode.ioPressure ?? -1,
    ...logCommandEvidence(observed),
  };
  const waits = (why: string, name: WaitName = 'unhang') =>
    reportOutcome(
      name,
      `etcd is running but has not responded for ${formatDuration(unresponsiveMs)}; ${why}`,
      evidence,
    );
  // Do not restart etcd if its certificate is unusable, because a restart would not help.
  if (!localNode.certificate.usable) return waits(localNode.certificate.why, 'unhang/certificate');
  if (unresponsiveMs < policy.hangMs)
    return waits(`it will be restarted after ${formatDuration(policy.hangMs)}`);
  if (service.upMs < uptimeMs)
    return waits(
      `the last restart did not help, so etcd will not be restarted again until it has run for ${formatDuration(uptimeMs)}`,
    );
  if (witness !== undefined)
    return waits(
      `${witness.node} found it healthy at its last poll; if this continues, check the connection from this agent to etcd`,
    );
  if (observed.data.busy !== '') return waits(`its database is busy (${observed.data.busy})`);
  if ((localNode.ioPressure ?? 0) > ioPressureMax)
    return waits(`the host is stalled on disk I/O ${localNode.ioPressure}% of the time`);
  if (cluster.kind === 'unknown') {
    if (!mayRestoreQuorum(observed)) return waits(cluster.why, 'unhang/quorum');
    const hangMs = policy.hangMs * hangFactorWithoutQuorum;
    if (unresponsiveMs < hangMs)
      return waits(`the quorum is lost, so it will be restarted after ${formatDuration(hangMs)}`);
    const why = `etcd has not responded for ${formatDuration(unresponsiveMs)}, and the other members have no quorum without it`;
    return stepOutcome('unhang', { kind: 'restartEtcd' }, why, evidence);
  }
  const guard = guardQuorumWithout(cluster, localMemberId(observed));
  if (!guard.ok) return waits(guard.reason);
  return stepOutcome(
    'unhang',
    { kind: 'restartEtcd' },
    `etcd has not responded for ${formatDuration(unresponsiveMs)}`,
    evidence,
  );
}

/** Only progress that was seen after etcd stopped responding counts, unless its disk is known to be slow. */
function isProgressing({ latency, policy, durations }: ObservedState): boolean {
  const { progressAgeMs, own } = latency;
  const allowedMs = Math.min(durations.silent ?? 0, policy.hangMs);
  return (
    progressAgeMs !== undefined && progressAgeMs < allowedMs + (own.figures.syncMs ?? 0) * syncsPerProgressMax
  );
}

/**
 * Whether restarting the unresponsive etcd costs nothing and may end an outage. All of the following must be true:
 * - Another member responds, but none can serve a linearizable read. If none responded, this agent might be at fault.
 * - The cluster is not just slow. A slow leader's status requests time out too.
 * - This process has responded before. A process that waits for quorum at startup is silent, but not hung.
 * - The member's WAL is still on disk. Otherwise, the process may hold the only copy of its data.
 */
function mayRestoreQuorum({ cluster, service, data, localNode }: ObservedState): boolean {
  const isLost =
    cluster.kind === 'unknown' &&
    cluster.quorum === undefined &&
    cluster.responding > 0 &&
    cluster.reading === 0;
  const hasWal = data.wal.kind === 'present' && data.wal.memberId === localNode.memberId;
  return isLost && service.hasServed === true && hasWal;
}

/**
 * Reports repeated etcd crashes, or a single crash with a known cause. This rule takes no action, because the service
 * manager restarts etcd and a separate rule handles data corruption.
 */
export function etcdCrashesRule(observed: ObservedState): HealOutcome {
  const { crashes, exits, own, service } = observed;
  // Report nothing if etcd got past startup this time, since it may just be waiting for its peers.
  if (service.kind === 'active' && service.upMs > crashMsMax) return noAction;
  // Without memory, the start checks take so long that the unit is rarely seen as failed.
  if (crashes.isOutOfMemory)
    return reportOutcome('etcdCrashes/outOfMemory', 'etcd has not served since the kernel killed it', {
      ends: Math.max(1, crashes.inARow),
    });
  const cause = crashCause(observed);
  if (crashes.inARow === 0 || exits.corruptInARow > 0 || (own.kind === 'answers' && own.healthy))
    return noAction;
  if (crashes.inARow < unknownCrashesMin && cause === 'startsFail') return noAction;
  const times = crashes.inARow === 1 ? 'once' : `${crashes.inARow} times in a row`;
  const retry = crashes.retryInMs === undefined ? '' : `; next start in ${formatDuration(crashes.retryInMs)}`;
  const words = (crashes.notStarted ?? exits.text).slice(0, 300);
  return reportOutcome(
    `etcdCrashes/${cause}`,
    `etcd exited ${times}${retry}; ${words === '' ? 'no reason found in its log yet' : `last log line: ${words}`}`,
    { ends: crashes.inARow, ...logCommandEvidence(observed) },
  );
}

/**
 * Promotes the local member if it was left as a learner, for example after being added manually. It must have been a
 * learner for at least `removedMs`, with no repair in progress.
 */
export function promoteLearnerRule({ cluster, own, durations, policy }: ObservedState): HealOutcome {
  const learnerMs = durations.ownLearner ?? 0;
  if (cluster.kind === 'unknown' || own.kind !== 'answers' || learnerMs === 0) return noAction;
  const guard = guardPromote(cluster, own.memberId);
  if (learnerMs < policy.removedMs || !guard.ok)
    return reportOutcome(
      'promoteLearner',
      `this member is a learner and will be promoted after ${formatDuration(policy.removedMs)}; ${guard.reason}`,
      { learnerMs },
    );
  return stepOutcome('promoteLearner', { kind: 'promote', id: own.memberId }, guard.reason, { learnerMs });
}
