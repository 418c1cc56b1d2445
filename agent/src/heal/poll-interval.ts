/** Decides how often and how thoroughly the healing loop polls the cluster. */
import type { AgentHost } from '../host/agent-host.js';
import type { HealAssessment } from './assessment.js';
import type { MaintenanceState } from './observe/maintenance-state.js';
import { isQueuedForDefrag } from './plan/maintenance/maintenance-scope.js';

/**
 * Polling interval while the node is healthy. A long interval is safe, because the loop wakes immediately if etcd exits
 * or its data disappears.
 */
export const idleMs = 5_000;
/** Added at random. With a fixed interval, every poll would miss a periodic stall, such as that of a CPU quota. */
const jitterMs = 1_500;
/** Polling interval while steps are running or a suspected problem is being confirmed. */
export const busyMs = 100;
/** If a linearizable read takes this long, the members are polled concurrently. */
const slowReadMs = 200;
/** A host that shuts down stops its agent and etcd in either order, within about this time. */
const shutdownMs = 3_000;
/** Initial retry delay after a failed step. */
export const retryMs = 500;
/** Maximum backoff for a step that keeps failing. */
const retryMsMax = 5_000;

/** Returns the polling interval, which grows with the time since the last activity. */
export function pollIntervalMs(
  { chance }: Pick<AgentHost, 'chance'>,
  assessment: HealAssessment,
  { needsFastPolling }: Pick<MaintenanceState, 'needsFastPolling'>,
  inactiveMs: number,
): number {
  if (isQuiet(assessment))
    return needsFastPolling || isPeerLeaving(assessment) ? retryMs : idleMs + chance.fraction() * jitterMs;
  if (inactiveMs < 3_000) return busyMs;
  const { cluster } = assessment.observed;
  // Half of the status requests to a slow member time out, so rare polls would miss the advancing commit index.
  const isSlow = cluster.kind === 'unknown' && cluster.quorum !== undefined;
  const isStartDue = assessment.plan.waiting.at(-1)?.cause === 'askingOthers';
  return inactiveMs < 60_000 || isSlow || isStartDue ? retryMs : idleMs;
}

export function backoffMs(failures: number): number {
  return Math.min(retryMs * 1.5 ** failures, retryMsMax);
}

/** A light poll queries the members in turn, so slow reads and timeouts would add up and delay its result. */
export function allowsLightPoll(last: HealAssessment): boolean {
  const hasSlowReads = last.observation.endpoints.some(({ readMs = 0 }) => readMs >= slowReadMs);
  return isQuiet(last) && !hasSlowReads && !isPeerLeaving(last);
}

/** The peer's next start may need this agent as a witness, so its absence must be noticed before the host is back. */
function isPeerLeaving({ observed }: HealAssessment): boolean {
  return observed.peers.some((peer) => peer.kind === 'silent' && peer.forMs < shutdownMs);
}

/** Returns true if the node is healthy and idle, in which case the agent can poll less often. */
export function isQuiet({ observed, plan }: HealAssessment): boolean {
  const { service, journal, own, durations } = observed;
  return (
    journal === undefined &&
    plan.decision === undefined &&
    plan.intent === 'none' &&
    !isQueuedForDefrag(plan) &&
    service.kind === 'active' &&
    own.kind === 'answers' &&
    own.healthy &&
    !observed.data.isHidden &&
    durations.dataGone === undefined
  );
}
