/**
 * The one table of advice: situation → cause → next commands. `status`, `explain`, `check`, `bootstrap`, `events` and refusals print
 * what it says, so that all of them say the same.
 *
 * To add a row:
 *  1. Name the situation. Where healing waits, the name goes into packages/protocol/src/schemas/waits.ts, and the rule in the agent's
 *     `heal/plan` says it: `hold('startEtcd/masked', ...)`. Anything else goes into `ClusterSituation` of situations.ts.
 *  2. Write its row in waits.ts or situations.ts beside this file: it does not compile before that. Begin commands with
 *     `${coordinator()}`, which adds the `--state` that the user gave.
 *  3. Where it is to be printed: `adviceOn('quorumLost', { node })`, or `adviceOnWait(waiting, { node })` for what an agent waits for.
 * A situation is a typed fact, never a sentence that is searched for words.
 */
import { type WaitCause, type Waiting, type WaitRule, waitCauses, waitRules } from '@etcd-agent/protocol';
import { coordinator } from './coordinator.js';
import type { About, Row } from './row.js';
import { type ClusterSituation, situationAdvice } from './situations.js';
import { causeAdvice, ruleAdvice } from './waits.js';

export interface Advice {
  readonly situation: Situation;
  readonly cause: string;
  readonly next: readonly string[];
}

export type Situation = WaitRule | WaitCause | ClusterSituation;

const table: Readonly<Record<Situation, Row>> = { ...ruleAdvice, ...causeAdvice, ...situationAdvice };

export function adviceOn(situation: Situation, about: About): Advice {
  const { cause, next } = table[situation];
  return { situation, cause, next: next(about) };
}

/** By what it waits for, else by its rule. Undefined: a newer agent has a rule that this program does not know. */
export function adviceOnWait(
  { rule, cause, evidence }: Pick<Waiting, 'rule' | 'cause' | 'evidence'>,
  where: Omit<About, 'evidence'>,
): Advice | undefined {
  const about = { ...where, evidence };
  const byRule = waitRules.includes(rule as WaitRule) ? adviceOn(rule as WaitRule, about) : undefined;
  if (!waitCauses.includes(cause as WaitCause)) return byRule;
  const byCause = adviceOn(cause as WaitCause, about);
  // A repair: why there is to be one, and what holds it back.
  return rule.startsWith('rejoin') && byRule !== undefined
    ? { ...byCause, cause: `${byRule.cause}; ${byCause.cause}` }
    : byCause;
}

/** For the command that runs now, such as `explain etcd1`: without the lines that only lead to it. */
export function withoutCommand(next: readonly string[], running: string): readonly string[] {
  return next.filter((line) => !line.endsWith(`${coordinator()} ${running}`));
}
