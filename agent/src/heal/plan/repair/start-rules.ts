/** Decides when the healing loop starts etcd. Whether the data allows it is up to `decideDataUse`. */
import { formatDuration, timers, type WaitCause } from '@etcd-agent/protocol';
import { decideDataUse, type Finding, findingOf, type Hazard } from '../../../host/plan/data-use.js';
import {
  isEtcdRunning,
  isIsolated,
  isManuallyStopped,
  isStopped,
  unreachableQuorumPeers,
} from '../conditions.js';
import { findHazards } from '../hazards.js';
import type { ObservedState } from '../observed-state.js';
import { blockOutcome, type HealOutcome, noAction, reportOutcome, stepOutcome } from '../step.js';
import { crashCause, logCommandEvidence } from './crash-causes.js';

/**
 * If the cluster has quorum but no other agent is reachable, how long to wait for an agent to respond before starting
 * etcd. A short wait is safe, because the other members already have every committed write.
 */
const peerQueryMsMax = 5_000;
/**
 * If the cluster has no quorum, how long to wait for other agents to confirm that this member's data is current before
 * starting etcd. A member with stale data could form a quorum with a lagging member, and committed writes would be
 * lost. The timeout allows for hosts that boot minutes apart after a power failure, but does not keep the cluster down
 * indefinitely.
 */
const unreachablePeersMsMax = 5 * 60_000;
const backoffMsMax = 60_000;

/** The causes that select the advice for a refused start. Earlier rules report the other hazards. */
const refusalCauses: Partial<Record<Hazard, WaitCause>> = {
  versionSkipped: 'versionSkipped',
  damagedDatabase: 'quorum',
  staleWal: 'diskBehind',
  silentPeers: 'askingOthers',
};

/**
 * Starts etcd if it is down and no automatic restart is pending. A manually stopped service is started only after
 * `stoppedMs`, and a disabled or masked service is never started.
 */
export function startEtcdRule(observed: ObservedState): HealOutcome {
  const { service, data, policy } = observed;
  if (data.kind === 'unknown' && data.started) {
    const reason = `cannot inspect the data directory, which may still contain data: ${data.why}`;
    return isEtcdRunning(observed)
      ? reportOutcome('startEtcd/dataDirUnseen', reason)
      : blockOutcome('startEtcd/dataDirUnseen', reason);
  }
  // Start etcd even if the WAL header is unreadable. If etcd then exits, its error shows whether a repair is needed.
  const damaged = data.wal.kind === 'unreadable' && data.startedHere;
  if (!isStopped(observed) || (data.wal.kind !== 'present' && !damaged)) return noAction;
  if (service.kind === 'missing')
    return blockOutcome('startEtcd/noService', 'there is no etcd service on this host');
  if (service.kind === 'masked' || service.enabled === 'no')
    return blockOutcome(
      'startEtcd/masked',
      `etcd.service is ${service.kind === 'masked' ? 'masked' : 'disabled'}`,
    );
  const isRecentStop = isManuallyStopped(observed) && service.forMs < policy.stoppedMs;
  if (isRecentStop && policy.mode === 'watch' && !service.isStopPlanned)
    return blockOutcome('startEtcd/mode', 'etcd was stopped manually; healing.mode is watch');
  if (isRecentStop)
    return blockOutcome(
      service.isStopPlanned ? 'startEtcd' : 'startEtcd/stoppedByHand',
      `etcd was stopped ${service.isStopPlanned ? 'for a planned operation' : 'manually'}; starting it again in ${formatDuration(policy.stoppedMs - service.forMs)}`,
      {
        forMs: service.forMs,
      },
    );
  return planStart('boot', observed);
}

/** Starts the stopped etcd once its data permits it and the restart backoff has elapsed. */
export function planStart(reason: 'boot' | 'repair', observed: ObservedState): HealOutcome {
  const { disk, database, peers } = observed;
  const rule = reason === 'boot' ? 'startEtcd' : 'resumeRepair';
  const decision = decideDataUse(reason, {
    ...findHazards(observed),
    silentPeers: findSilentPeers(observed),
  });
  if (decision.kind === 'refused') {
    const cause = refusalCauses[decision.hazard];
    const silent = peers.flatMap((peer) =>
      peer.kind === 'silent' ? [[peer.node, peer.why.slice(0, 200)]] : [],
    );
    return blockOutcome(cause ? `${rule}/${cause}` : rule, decision.why, Object.fromEntries(silent));
  }
  // The backoff must not delay the repair of a damaged database.
  if (database?.kind === 'notChecked')
    return stepOutcome(rule, { kind: 'checkDisk' }, 'checking the database');
  const backoff = startBackoff(rule, observed);
  if (backoff !== undefined) return backoff;
  if (database?.kind === 'checking')
    return blockOutcome(rule, 'checking the database, which takes at most a minute');
  if (decision.kind !== 'permitted' || disk.kind === 'notChecked')
    return stepOutcome(
      rule,
      { kind: 'checkDisk' },
      "checking that this member's WAL has not lost any entries",
    );
  return stepOutcome(
    rule,
    { kind: 'startEtcd', permit: decision.permit },
    `${disk.why}, and no agent recorded a later raft log position for this member${unreachablePeersSuffix(observed)}`,
    {
      asked: peers.filter(({ kind }) => kind === 'up').length,
      ...(database?.kind === 'overridden' && { overridden: database.reason }),
      ...(database?.kind === 'accepted' &&
        database.doubt !== undefined && { warning: database.doubt.slice(0, 300) }),
    },
  );
}

function startBackoff(rule: 'startEtcd' | 'resumeRepair', observed: ObservedState): HealOutcome | undefined {
  const { service } = observed;
  // An operator who starts etcd has probably fixed the cause of the failures.
  const skipsBackoff = service.failedStarts === 0 || service.isStartWaiting === true;
  const waitMs = skipsBackoff ? 0 : Math.min(1_000 * 2 ** (service.failedStarts - 1), backoffMsMax);
  // If a start condition failed, etcd did not run, so its log has no reason.
  const why = (service.kind === 'conditionFailed' ? service.detail : observed.exits.text).slice(0, 200);
  if (service.forMs >= waitMs) return undefined;
  return blockOutcome(
    `${rule}/${crashCause(observed)}`,
    `etcd failed to start; attempt ${service.failedStarts + 1} in ${formatDuration(waitMs - service.forMs)}${why === '' ? '' : `: ${why}`}`,
    logCommandEvidence(observed),
  );
}

function findSilentPeers(observed: ObservedState): Finding {
  const { disk } = observed;
  if (disk.kind === 'notChecked') return 'unchecked';
  const delay = startDelayForPeers(observed);
  return findingOf(
    delay &&
      `etcd starts anyway in ${formatDuration(delay.forMs)}; waiting for the other agents to rule out stale data (${disk.why}): ${delay.why}`,
  );
}

/**
 * Returns how much longer to delay starting etcd, and why, or undefined if it can start now. The delay gives the other
 * agents time to report this member's last known raft position.
 */
function startDelayForPeers(
  observed: ObservedState,
): { readonly forMs: number; readonly why: string } | undefined {
  const { cluster, durations } = observed;
  const wait = (forMs: number, why: string) => (forMs > 0 ? { forMs, why } : undefined);
  const isolated = isIsolated(observed);
  if (cluster.kind === 'known')
    return isolated ? wait(peerQueryMsMax - (durations.alone ?? 0), 'no agent is responding') : undefined;
  const unreachable = unreachableQuorumPeers(observed);
  if (unreachable.length === 0) return undefined;
  // Enforce an overall deadline, so that an intermittently reachable agent cannot extend the wait indefinitely.
  const inAllMs = unreachablePeersMsMax - (durations.unasked ?? 0);
  if (isolated) return wait(inAllMs, 'no agent is responding, and no quorum is reachable');
  return wait(
    Math.min(timers.someUnaskedMsMax - (durations.someUnasked ?? 0), inAllMs),
    `no quorum is reachable; still waiting for ${namesOf(unreachable)}, which may have a record of this member's latest writes`,
  );
}

/** Returns a message suffix that describes the unreachable agents, or '' if there is nothing to report. */
function unreachablePeersSuffix(observed: ObservedState): string {
  const { cluster, durations } = observed;
  const seesQuorum = cluster.kind === 'known';
  if (isIsolated(observed))
    return `; no other agent could be reached for ${formatDuration((seesQuorum ? durations.alone : durations.unasked) ?? 0)}`;
  const unreachable = seesQuorum ? [] : unreachableQuorumPeers(observed);
  return unreachable.length === 0
    ? ''
    : `; ${namesOf(unreachable)} could not be reached for ${formatDuration(durations.unasked ?? 0)}`;
}

function namesOf(peers: ObservedState['peers']): string {
  return peers.map(({ node }) => node).join(', ');
}
