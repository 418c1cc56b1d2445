/**
 * Maps each known problem to its cause and the commands that the operator should run next. To keep the advice
 * consistent, this table is shared by `status`, `explain`, `check`, `bootstrap`, `events` and the error messages for
 * refused requests.
 *
 * To add an entry:
 * 1. Name the problem. If it blocks healing, add the name to packages/protocol/src/schemas/member/waits.ts and report it from
 *    a rule in the agent's `heal/plan`, for example with `block('startEtcd/masked', ...)`. Otherwise, add the name to
 *    `ClusterSituation` in situations.ts.
 * 2. Add the advice to a table in healing/ or to situations.ts. The code does not compile until you do. Start each
 *    command with `${coordinator()}`, which preserves the user's `--state` option.
 * 3. Look up the advice with `adviceOn('quorumLost', { node })`. If the problem blocks healing, use
 *    `adviceOnWait(waiting, { node })` instead.
 *
 * If a step only refers to `status` or `explain`, write it with `seeStatus` or `seeExplain`.
 *
 * Always identify a problem by its name, never by matching message text.
 */
import { type WaitCause, type Waiting, type WaitRule, waitCauses, waitRules } from '@etcd-agent/protocol';
import { causeAdvice } from './healing/cause-advice.js';
import { ruleAdvice } from './healing/rule-advice.js';
import type { AdviceContext, AdviceStep, Report, Row } from './row.js';
import { type ClusterSituation, situationAdvice } from './situations.js';

export interface Advice {
  readonly situation: Situation;
  readonly cause: string;
  readonly steps: readonly AdviceStep[];
}

export type Situation = WaitRule | WaitCause | ClusterSituation;

const table: Readonly<Record<Situation, Row>> = { ...ruleAdvice, ...causeAdvice, ...situationAdvice };

export function adviceOn(situation: Situation, about: AdviceContext): Advice {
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
export function adviceOnWait(
  { rule, cause, evidence }: Pick<Waiting, 'rule' | 'cause' | 'evidence'>,
  where: Omit<AdviceContext, 'evidence'>,
): Advice | undefined {
  const about = { ...where, evidence };
  const byRule = waitRules.includes(rule as WaitRule) ? adviceOn(rule as WaitRule, about) : undefined;
  if (!waitCauses.includes(cause as WaitCause)) return byRule;
  const byCause = adviceOn(cause as WaitCause, about);
  // For a repair, report both why it is needed and why it is blocked.
  return byRule !== undefined && table[byRule.situation].isRepair
    ? { ...byCause, cause: `${byRule.cause}; ${byCause.cause}` }
    : byCause;
}

/** Returns the text of each step. `omitted` lists the reports that must not be suggested, such as the running one. */
export function stepsOf({ steps }: Advice, ...omitted: readonly Report[]): string[] {
  return steps
    .filter(({ pointsTo }) => !omitted.some((report) => report === pointsTo))
    .map(({ text }) => text);
}
