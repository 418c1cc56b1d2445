/**
 * The only source of warnings. A script reads none, so a warning never stands in for a safe default or a refusal, and
 * each one states why the command may continue.
 */
import { Failure, type FailureDetails } from '../failure.js';
import { rerunCommandWithFlag } from './suggested-commands.js';

/**
 * Why an operator who passes `--yes` may skip the warning. If none applies, change the default or use `refuseHarm`.
 *
 * - `harmless`: the result is at worst slower, larger or noisier. No data, access or availability is at stake.
 * - `existing`: the command found the condition, and does not make it worse.
 * - `unknown`: a query failed, or the product cannot find out. A refusal would be a dead end.
 * - `retried`: a side task failed. Later commands retry it, and `status` reports it until then.
 * - `requested`: an option other than `--yes`, or a value that the operator wrote, asks for exactly this.
 * - `emergency`: the command ends an outage or a compromise, and has no safer way to do so.
 * - `unmet`: the command left part of its purpose undone. Only `withUnmet` gives this reason, so that the exit code is 3.
 */
export type WarningReason =
  'harmless' | 'existing' | 'unknown' | 'retried' | 'requested' | 'emergency' | 'unmet';

declare const classified: unique symbol;
/** The printed form, including its label. */
export type Warning = string & { readonly [classified]: true };

const label = 'warning: ';

/** The reason is not printed. It records the decision where a reviewer can see it. */
export function warning(_reason: WarningReason, text: string): Warning {
  return `${label}${text}` as Warning;
}

/** Returns the text without its label, for JSON. */
export function warningText(printed: Warning): string {
  return printed.slice(label.length);
}

/** The option with which an operator accepts a harm. */
export interface Override {
  readonly flag: string;
  readonly isGiven: boolean;
  /** What the option accepts, as in "disconnects them". */
  readonly effect: string;
}

/**
 * Refuses a harm that the plan foresees, and prints the override below the safe next step. Call it before the first write.
 *
 * @returns the warning to show instead, if the operator has passed the override
 */
export function refuseHarm(
  harm: Omit<FailureDetails, 'exit'> & { readonly next: string },
  { flag, isGiven, effect }: Override,
): Warning {
  if (isGiven) return warning('requested', [harm.what, ...(harm.where ?? [])].join('\n  '));
  throw new Failure({
    ...harm,
    exit: 'refused',
    next: `${harm.next}\nor: ${rerunCommandWithFlag(flag)}   # ${effect}`,
  });
}
