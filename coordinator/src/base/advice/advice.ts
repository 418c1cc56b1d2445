/**
 * Maps each situation to its cause and the commands to run next. To keep advice consistent, this table is shared by
 * `status`, `explain`, `check`, `bootstrap`, `events` and the error messages for refused requests.
 *
 * To add a row:
 * 1. Name the situation. If it blocks healing, add the name to packages/protocol/src/schemas/waits.ts and report it
 *    from the rule in the agent's `heal/plan`: `hold('startEtcd/masked', ...)`. Otherwise, add it to
 *    `ClusterSituation` in situations.ts.
 * 2. Add the row to waits.ts or situations.ts in this directory; the compiler enforces this. Prefix commands with
 *    `${coordinator()}`, which preserves the user's `--state`.
 * 3. Look it up with `adviceOn('quorumLost', { node })`, or `adviceOnWait(waiting, { node })` for a waiting agent.
 *
 * Always identify a situation by its typed name, never by matching message text.
 */
import { type WaitCause, type Waiting, type WaitRule, waitCauses, waitRules } from '@etcd-agent/protocol';
import { coordinator } from './coordinator.js';
import type { AdviceContext, Row } from './row.js';
import { type ClusterSituation, situationAdvice } from './situations.js';
import { causeAdvice, ruleAdvice } from './waits.js';

export interface Advice {
  readonly situation: Situation;
  readonly cause: string;
  readonly next: readonly string[];
}

export type Situation = WaitRule | WaitCause | ClusterSituation;

const table: Readonly<Record<Situation, Row>> = { ...ruleAdvice, ...causeAdvice, ...situationAdvice };

export function adviceOn(situation: Situation, about: AdviceContext): Advice {
  const { cause, next } = table[situation];
  return { situation, cause, next: next(about) };
}

/**
 * Returns advice for a waiting agent, based on the reported cause or, failing that, on the healing rule. Returns
 * undefined if neither is recognized, which can happen with a newer agent.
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
  return rule.startsWith('rejoin') && byRule !== undefined
    ? { ...byCause, cause: `${byRule.cause}; ${byCause.cause}` }
    : byCause;
}

/** Filters out suggestions to run the command that is already running, such as `explain etcd1`. */
export function withoutCommand(next: readonly string[], running: string): readonly string[] {
  return next.filter((line) => !line.endsWith(`${coordinator()} ${running}`));
}
