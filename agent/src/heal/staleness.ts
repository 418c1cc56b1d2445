/** Decides whether an assessment is still recent enough to act on. */
import { isDeepStrictEqual } from 'node:util';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import type { HealAssessment } from './assessment.js';
import { transferWithinMs } from './plan/latency/move-slow-leader.js';
import type { HealPlan } from './plan/plan-heal.js';

/**
 * Maximum time between observing the cluster and acting on the result. It leaves time for a request to an unreachable
 * node to time out (2 s).
 */
const actWithinMs = 4_500;

/**
 * Returns true if the assessment is stale: either it is too old, or a coordinator request has since changed the
 * agent's state.
 */
export function isStale(
  { clock, heal }: Pick<AgentHost, 'clock' | 'heal'>,
  { atMs, version, spec, plan }: HealAssessment,
  currentSpec: MemberSpec | undefined,
): boolean {
  return (
    clock.monotonicMs() - atMs > ageMsMaxOf(plan) ||
    version !== heal.version ||
    currentSpec?.generation !== spec.generation ||
    !isDeepStrictEqual(currentSpec.etcd, spec.etcd)
  );
}

/**
 * Returns an error message if the assessment is too old to act on (for example, because the agent process was
 * suspended).
 */
export function staleReason(
  { atMs }: Pick<HealAssessment, 'atMs'>,
  nowMs: number,
  ageMsMax = actWithinMs,
): string | undefined {
  const ageMs = Math.round(nowMs - atMs);
  return ageMs > ageMsMax
    ? `the cluster status is too stale to act on (collected ${ageMs} ms ago)`
    : undefined;
}

/** Observing a slow leader takes longer than `actWithinMs`, and a transfer stops no member. */
export function ageMsMaxOf({ decision }: HealPlan): number {
  return decision?.step.kind === 'transferLeadership' ? transferWithinMs : actWithinMs;
}
