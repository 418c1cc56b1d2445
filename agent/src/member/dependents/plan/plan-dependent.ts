/** Decides what happens to a unit that was running when etcd stopped, now that etcd serves again. */
import type { DependentUnit } from '@etcd-agent/platform';
import { dependentStartMsMax } from '@etcd-agent/protocol';

export type DependentUnitPhase =
  /** The stop of etcd should not have reached it. If it has stopped cleanly, an operator wanted that. */
  | 'unaffected'
  /** Its start was waiting for etcd's, and is canceled if that one fails or is stopped. */
  | 'queued'
  /** systemd has stopped it, or may have. */
  | 'stopped'
  /** The agent has requested its start. */
  | 'starting'
  /** It runs again, but an application can still fail while it initializes. */
  | 'started'
  | 'failed';

type UnitFacts = Pick<DependentUnit, 'state' | 'activeMs' | 'restarts' | 'hasStartedAfterEtcd'>;

/** A simple service counts as active at once, so it must stay active for this long. */
const settleMs = 5_000;
/** The same for a unit that systemd has had to restart. */
const settleAfterCrashMs = 30_000;
/** A failure this long after the start is no longer attributed to etcd's stop. */
const watchMs = 120_000;
/** A start that a failed dependency prevented looks like an operator's stop, so it is reported only for this long. */
const stoppedReportMs = 60_000;

/** Returns the next phase of a unit that has been in `phase` for `forMs`, or `done` if it needs no more attention. */
export function nextDependentUnitPhase(
  phase: DependentUnitPhase,
  forMs: number,
  unit: UnitFacts,
): DependentUnitPhase | 'done' {
  const { state, activeMs, restarts, hasStartedAfterEtcd } = unit;
  if (state === 'masked') return 'done';
  const isStable = state === 'running' && activeMs >= (restarts > 0 ? settleAfterCrashMs : settleMs);
  const isCrashing = state === 'failed' || (restarts > 0 && !isStable && state !== 'stopped');
  switch (phase) {
    case 'unaffected':
      if (isCrashing) return 'starting';
      return isStable || state === 'stopped' ? 'done' : phase;
    case 'queued':
      return state === 'stopped' && !hasStartedAfterEtcd ? 'starting' : 'done';
    case 'stopped':
      // systemd queues the start behind a stop that is still in progress.
      return isStable || (state === 'stopped' && hasStartedAfterEtcd) ? 'done' : 'starting';
    case 'starting':
      if (isStable) return 'started';
      return state === 'stopped' || state === 'failed' || forMs > dependentStartMsMax ? 'failed' : phase;
    case 'started':
      if (state === 'stopped' || forMs > watchMs) return 'done';
      return isCrashing ? 'failed' : phase;
    case 'failed':
      if (isStable || (state === 'running' && restarts === 0)) return 'done';
      return state === 'stopped' && forMs > stoppedReportMs ? 'done' : phase;
  }
}
