/**
 * Formats the status line shown by `systemctl status etcd-agent`: the node's name, its health, and anything the agent
 * is waiting for.
 */
import type { MemberSpec, WaitReason } from '@etcd-agent/protocol';
import type { HealAssessment } from '../../heal/assessment.js';
import { lostSpecText } from '../../host/state/lost-spec.js';
import { type Retirement, retirementAdvice, retirementText } from '../../host/state/retirement.js';
import type { StoredIdentity } from '../../host/state/store.js';

export interface StatusLineFacts {
  readonly identity: Pick<StoredIdentity, 'cluster' | 'node'> | undefined;
  /**
   * The result of the healing loop's latest iteration. Undefined if the loop has not run yet or this node has no member
   * spec.
   */
  readonly assessment: StatusLineInputs | undefined;
  /** Conditions that the agent is waiting for before it can update this node's files. */
  readonly waiting: readonly WaitReason[];
  /** The names of the expired certificates that this node uses. */
  readonly expired: readonly string[];
  readonly isSpecLost: boolean;
  /** True only once the agent has checked that no member spec is stored. */
  readonly isSpecAbsent: boolean;
  readonly retirement?: Pick<Retirement, 'at' | 'by'> | undefined;
}

/** The healing loop results from which the status line is built. */
export interface StatusLineInputs {
  readonly spec: Pick<MemberSpec, 'generation'>;
  readonly observed: Pick<HealAssessment['observed'], 'journal' | 'own' | 'pause'> & {
    readonly service: Pick<HealAssessment['observed']['service'], 'kind' | 'isInStartChecks'>;
  };
  readonly plan: Pick<HealAssessment['plan'], 'decision' | 'waiting'>;
}

export function statusLine(facts: StatusLineFacts): string {
  const { identity, assessment, waiting, expired, isSpecLost, isSpecAbsent, retirement } = facts;
  if (identity === undefined)
    return 'not enrolled yet: waiting for a join token and a connection from the coordinator';
  const nodeLabel = `${identity.node} of ${identity.cluster}`;
  if (retirement !== undefined)
    return `${nodeLabel}: retired: ${retirementText(retirement)}; ${retirementAdvice(retirement)}`;
  if (isSpecLost) return `${nodeLabel}: ${lostSpecText}; run coordinator apply -f FILE`;
  if (assessment === undefined)
    return isSpecAbsent
      ? `${nodeLabel}: waiting for a coordinator to start or resume the bootstrap`
      : `${nodeLabel}: checking the state of etcd`;
  const reasons = [...assessment.plan.waiting, ...waiting].map(({ rule, reason }) => `${rule}: ${reason}`);
  const waits = reasons.length === 0 ? '' : `; waiting on ${reasons.join('; ')}`;
  // Open connections outlive their certificates, so the agent's own requests may still succeed.
  const state =
    expired.length === 0
      ? condition(assessment, 'healthy')
      : `expired certificates (${expired.join(', ')}); ${condition(assessment, 'etcd serves open connections')}`;
  return `${nodeLabel}, generation ${assessment.spec.generation}: ${state}${waits}`;
}

function condition(
  { observed: { journal, own, pause, service }, plan: { decision, waiting } }: StatusLineInputs,
  serving: string,
): string {
  const paused = pause === undefined ? '' : ' (healing is paused)';
  if (journal !== undefined) return `repairing, ${journal.stage} (${journal.rule})${paused}`;
  if (decision !== undefined) return `${decision.step.kind} (${decision.rule})`;
  if (waiting.some(({ rule }) => rule === 'slowMember')) return `slow${paused}`;
  if ((own.kind === 'answers' || own.kind === 'refuses') && own.healthy) return `${serving}${paused}`;
  if (own.kind === 'answers')
    return `etcd is responding but ${own.leader === 'none' ? 'has no leader' : 'its reads fail'}${paused}`;
  if (service.isInStartChecks) return `etcd.service is running its start checks${paused}`;
  return service.kind === 'active' || service.kind === 'activating'
    ? `etcd is ${service.kind} but not responding${paused}`
    : `etcd is ${service.kind}${paused}`;
}
