/**
 * Maps each known problem to its cause and the commands that the operator should run next. To keep the advice
 * consistent, this table is shared by `status`, `explain`, `check`, `bootstrap`, `events` and the error messages for
 * refused requests.
 *
 * To add an entry:
 * 1. Name the problem. If it blocks healing, add the name to packages/protocol/src/conditions/table.ts and report it from
 *    a rule in the agent's `heal/plan`, for example with `block('startEtcd/masked', ...)`. Otherwise, add the name to
 *    `ClusterSituation` in situations.ts.
 * 2. Add the advice to a table in healing/ or to situations.ts. The code does not compile until you do. Start each
 *    command with `${coordinator()}`, which preserves the user's `--state` option.
 * 3. Look up the advice with `adviceForSituation('quorumLost', { node })`. If the problem blocks healing, use
 *    `adviceForBlockedHealing(waiting, { node })` instead.
 *
 * If a step only refers to `status` or `explain`, write it with `seeStatus` or `seeExplain`.
 *
 * Always identify a problem by its name, never by matching message text.
 */
import { type WaitCause, type WaitReason, type WaitRule, waitCauses, waitRules } from '@etcd-agent/protocol';
import type { AdviceContext, AdviceEntry, AdviceStep, DiagnosticCommand } from './advice-entry.js';
import { adviceByWaitCause } from './healing/cause-advice.js';
import { adviceByHealingRule } from './healing/rule-advice.js';
import { type ClusterSituation, situationAdvice } from './situations.js';
import { coordinator } from './suggested-commands.js';

export interface Advice {
  readonly situation: AdviceSituation;
  readonly cause: string;
  readonly steps: readonly AdviceStep[];
}

export type AdviceSituation = WaitRule | WaitCause | ClusterSituation;

const table: Readonly<Record<AdviceSituation, AdviceEntry>> = {
  ...adviceByHealingRule,
  ...adviceByWaitCause,
  ...situationAdvice,
};

export function adviceForSituation(situation: AdviceSituation, about: AdviceContext): Advice {
  const { cause, next } = table[situation];
  return {
    situation,
    cause,
    steps: next(about).map((step) => (typeof step === 'string' ? { text: step } : step)),
  };
}

/**
 * Returns advice for the operator when an agent reports that healing is blocked. Looks up the reported cause first,
 * then the name of the healing rule. Returns undefined if neither is recognized, as can happen when the agent is newer
 * than the coordinator.
 */
export function adviceForBlockedHealing(
  { rule, cause, evidence }: Pick<WaitReason, 'rule' | 'cause' | 'evidence'>,
  where: Omit<AdviceContext, 'evidence'>,
): Advice | undefined {
  const about = { ...where, evidence };
  const byRule = waitRules.includes(rule as WaitRule)
    ? adviceForSituation(rule as WaitRule, about)
    : undefined;
  if (!waitCauses.includes(cause as WaitCause)) return byRule;
  const byCause = adviceForSituation(cause as WaitCause, about);
  if (byRule === undefined) return byCause;
  const entry = table[byRule.situation];
  const requests = automationLimits.includes(byCause.situation) ? requestSteps(entry, about) : [];
  if (!entry.isRepair && requests.length === 0) return byCause;
  // Report both why the action is needed and why it is blocked.
  return { ...byCause, cause: `${byRule.cause}; ${byCause.cause}`, steps: [...requests, ...byCause.steps] };
}

/** These causes stop only automatic actions, so an operator can request the same action. */
const automationLimits: readonly AdviceSituation[] = ['mode', 'notFlapping'];

function requestSteps({ isRepair, isRestart }: AdviceEntry, { node }: AdviceContext): AdviceStep[] {
  if (isRepair) return [{ text: `${coordinator()} member replace ${node}` }];
  return isRestart ? [{ text: `${coordinator()} restart ${node}` }] : [];
}

/** Returns the text of each step. `omitted` lists the reports that must not be suggested, such as the running one. */
export function adviceStepTexts({ steps }: Advice, ...omitted: readonly DiagnosticCommand[]): string[] {
  return steps
    .filter(({ pointsTo }) => !omitted.some((report) => report === pointsTo))
    .map(({ text }) => text);
}
