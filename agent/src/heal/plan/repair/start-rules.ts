/** Decides when the healing loop starts etcd. Whether the data allows it is up to `decideDataUse`. */
import { type DecisionEvidence, formatDuration, type WaitCause } from '@etcd-agent/protocol';
import { decideDataUse, type Hazard } from '../../../host/plan/data-use.js';
import { isEtcdRunning, isStopped } from '../conditions.js';
import { findHazards } from '../hazards.js';
import type { ObservedState } from '../observed-state.js';
import { blockOutcome, type HealOutcome, noAction, reportOutcome, stepOutcome } from '../step.js';
import { crashCause, logCommandEvidence } from './crash-causes.js';
import { findSilentPeers, unreachablePeersSuffix } from './silent-peers.js';
import { stopDelay } from './stop-delay.js';

const backoffMsMax = 60_000;
/** Every start runs the unit's checks, so only slow ones are reported. */
const slowChecksMsMin = 2_000;

/** The causes that select the advice for a refused start. Earlier rules report the other hazards. */
const refusalCauses: Partial<Record<Hazard, WaitCause>> = {
  versionSkipped: 'versionSkipped',
  damagedDatabase: 'quorum',
  staleWal: 'diskBehind',
  silentPeers: 'askingOthers',
};

/**
 * Starts etcd if it is down and no automatic restart is pending. A cleanly stopped service is started only after
 * `stopDelay`, and a disabled or masked service is never started.
 */
export function startEtcdRule(observed: ObservedState): HealOutcome {
  const { service, data, policy } = observed;
  if (data.kind === 'unknown' && data.started) {
    const reason = `cannot inspect the data directory, which may still contain data: ${data.why}`;
    return isEtcdRunning(observed)
      ? reportOutcome('startEtcd/dataDirUnseen', reason)
      : blockOutcome('startEtcd/dataDirUnseen', reason);
  }
  if (service.isInStartChecks && service.forMs >= slowChecksMsMin)
    return reportOutcome(
      'startEtcd',
      `etcd has not started yet: its unit has been checking the database and the WAL for ${formatDuration(service.forMs)}`,
      { check: 'unit' },
    );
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
  const delay = stopDelay(observed);
  if (delay === undefined) return planStart('boot', observed);
  if (delay.isManual && !delay.isDrained && policy.mode === 'watch')
    return blockOutcome('startEtcd/mode', `${delay.why}; healing.mode is watch`);
  return blockOutcome(
    delay.isManual ? 'startEtcd/stoppedByHand' : 'startEtcd',
    `${delay.why}; starting it again in ${formatDuration(delay.remainingMs)}`,
    { forMs: service.forMs },
  );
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
    return blockOutcome(cause ? `${rule}/${cause}` : rule, decision.why, {
      ...Object.fromEntries(silent),
      ...(decision.hazard === 'silentPeers' && overrideEvidence(observed)),
    });
  }
  // The backoff must not delay the repair of a damaged database.
  if (database?.kind === 'notChecked')
    return stepOutcome(rule, { kind: 'checkDisk' }, 'checking the database');
  const backoff = startBackoff(rule, observed);
  if (backoff !== undefined) return backoff;
  if (database?.kind === 'checking')
    return blockOutcome(
      rule,
      'checking the database, which takes at most a minute',
      overrideEvidence(observed),
    );
  if (disk.kind === 'notChecked' && disk.isReading)
    return blockOutcome(rule, 'checking the WAL for lost entries, which ends once the disk has been read', {
      check: 'wal',
      ...overrideEvidence(observed),
    });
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

/** Returns how long the next start must still wait after a failed one. */
export function backoffLeftMs({ service }: Pick<ObservedState, 'service'>): number {
  // An operator who starts etcd has probably fixed the cause of the failures.
  const skipsBackoff = service.failedStarts === 0 || service.isStartWaiting === true;
  const waitMs = skipsBackoff ? 0 : Math.min(1_000 * 2 ** (service.failedStarts - 1), backoffMsMax);
  return Math.max(0, waitMs - service.forMs);
}

function startBackoff(rule: 'startEtcd' | 'resumeRepair', observed: ObservedState): HealOutcome | undefined {
  const { service } = observed;
  const leftMs = backoffLeftMs(observed);
  // If a start condition failed, etcd did not run, so its log has no reason.
  const why = (service.kind === 'conditionFailed' ? service.detail : observed.exits.text).slice(0, 200);
  if (leftMs === 0) return undefined;
  return blockOutcome(
    `${rule}/${crashCause(observed)}`,
    `etcd failed to start; attempt ${service.failedStarts + 1} in ${formatDuration(leftMs)}${why === '' ? '' : `: ${why}`}`,
    logCommandEvidence(observed),
  );
}

export function overrideEvidence({ service: { override } }: ObservedState): DecisionEvidence {
  return override === undefined ? {} : { override: override.slice(0, 500) };
}
