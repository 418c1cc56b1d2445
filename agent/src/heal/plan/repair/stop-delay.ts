/** Decides how long the healing loop leaves a cleanly stopped etcd alone. */
import type { ObservedState } from '../observed-state.js';

/** Lets the operation that stopped etcd, or the boot, start it first. The checks before a start need the rest of a minute. */
const automaticStopMsMax = 30_000;

export interface StopDelay {
  readonly isManual: boolean;
  readonly isDrained?: true;
  readonly why: string;
  readonly remainingMs: number;
}

/** Returns undefined if no delay remains. Only a manual stop gets all of `healing.stopped`, or of a drain. */
export function stopDelay({
  service,
  policy,
  drain,
  localNode,
}: Pick<ObservedState, 'service' | 'policy' | 'drain' | 'localNode'>): StopDelay | undefined {
  if (service.kind !== 'inactive' || !service.stoppedCleanly) return undefined;
  const { forMs, plannedStopAgeMs, hasNotRun } = service;
  const isPlanned = plannedStopAgeMs !== undefined;
  const manualMs = policy.stoppedMs - forMs;
  const isManual = !isPlanned && !hasNotRun;
  if (isManual && drain?.node === localNode.node && !drain.hasRebooted) {
    const remainingMs = Math.max(manualMs, drain.remainingMs);
    return { isManual, isDrained: true, why: 'etcd was stopped manually during a drain', remainingMs };
  }
  if (manualMs <= 0) return undefined;
  if (isManual) return { isManual: true, why: 'etcd was stopped manually', remainingMs: manualMs };
  // The age follows the wall clock, which can be set back.
  const remainingMs = Math.min(manualMs, automaticStopMsMax - Math.max(forMs, plannedStopAgeMs ?? 0));
  const why = isPlanned ? 'etcd was stopped for a planned operation' : 'etcd has not been started yet';
  return remainingMs > 0 ? { isManual: false, why, remainingMs } : undefined;
}
