/**
 * Plans the reconciler's next steps as a pure function of the local node state. Steps are plain JSON. A rule that
 * cannot act yet may report what it is waiting for.
 */
import { beginDataDir } from './begin-data-dir.js';
import { flipToExisting } from './flip-to-existing.js';
import type { Local } from './local.js';
import { retireFirstStartPermit } from './retire-first-start-permit.js';
import type { RuleOutcome, Step } from './step.js';

export interface Waiting {
  readonly rule: string;
  readonly reason: string;
}

export interface Plan {
  readonly steps: readonly Step[];
  readonly waiting: readonly Waiting[];
}

/** The rules, in execution order. Rules that persist state run before the rules that depend on that state. */
export const rules: Readonly<Record<string, (local: Local) => RuleOutcome>> = {
  beginDataDir,
  flipToExisting,
  retirePermit: retireFirstStartPermit,
};

export function plan(local: Local): Plan {
  const steps: Step[] = [];
  const waiting: Waiting[] = [];
  if (local.isUnderOperation) return { steps, waiting };
  for (const [rule, decide] of Object.entries(rules)) {
    const outcome = decide(local);
    if (outcome.kind === 'step') steps.push(outcome.step);
    if (outcome.kind === 'waiting') waiting.push({ rule, reason: outcome.reason });
  }
  return { steps, waiting };
}
