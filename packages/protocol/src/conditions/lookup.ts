/** Looks up waits and webhook types in the table of conditions. */
import type { WaitReason } from '../schemas/member/healing.js';
import { causeNeedsOperator, type WaitCause } from './causes.js';
import { blocked, type Condition } from './condition.js';
import { conditionClasses, conditions, raisedConditions, ruleConditions, type WaitRule } from './table.js';

/** A rule, followed by the cause if the rule can be blocked in several ways, as in `startEtcd/masked`. */
export type WaitName = WaitRule | `${WaitRule}/${WaitCause}`;
type Wait = Pick<WaitReason, 'rule' | 'cause'>;

export const waitRules = Object.keys({ ...ruleConditions, ...raisedConditions }) as readonly WaitRule[];

const entries = [...Object.values(conditions), ...Object.values(conditionClasses)];
export type ProblemType = (typeof entries)[number]['webhook'];
const critical = entries.filter(({ severity }) => severity === 'critical');
/** In order of delivery. */
export const problemTypes: readonly ProblemType[] = [
  ...new Set([...critical, ...entries].map(({ webhook }) => webhook)),
];

/** False for the reconciler's routine waits, and for the rules of newer agents. */
export function isWaitRule(rule: string): rule is WaitRule {
  return waitRules.includes(rule as WaitRule);
}

/** Unknown rules and causes from newer agents need an operator. */
export function conditionOf({ rule, cause }: Wait): Condition {
  // Whichever rule lacks a retention, the result is a full quota.
  if (cause === 'noRetention') return conditions.quotaFull;
  const condition = isWaitRule(rule) ? conditions[rule] : blocked;
  if (cause === undefined) return condition;
  return { ...condition, needsOperator: causeNeedsOperator[cause as WaitCause] !== false };
}

/** Returns true if the agents cannot end this wait themselves, however short it has been. */
export function needsOperator(wait: Wait): boolean {
  return conditionOf(wait).needsOperator;
}

/**
 * Whether a wait makes the cluster degraded.
 * @param durations the agent's result for `heal.durations`
 */
export function degradesCluster(wait: Wait, durations: Readonly<Record<string, number>> = {}): boolean {
  const condition = conditionOf(wait);
  return condition.needsOperator && (durations[wait.rule] ?? 0) >= condition.statusDelayMs;
}

/** The conditions of one webhook type agree on these fields. */
export function webhookPolicy(type: ProblemType): Pick<Condition, 'mutedBy' | 'webhookDelayMsMax'> {
  return entries.find(({ webhook }) => webhook === type) ?? blocked;
}

/** Returns the nodes that the `repeatedOutages` waits are about. They are not the reporting node. */
export function nodesWithRepeatedOutages(waits: readonly WaitReason[]): string[] {
  return waits.flatMap(({ rule, evidence }) =>
    rule === 'repeatedOutages' && typeof evidence?.nodes === 'string' ? evidence.nodes.split(',') : [],
  );
}
