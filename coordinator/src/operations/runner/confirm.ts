/** Gets confirmation from the operator, through either command-line flags or a prompt. */

import { shellQuote } from '../../base/advice/shell-quote.js';
import {
  rerunCommand,
  rerunCommandWithOption,
  selectedCluster,
} from '../../base/advice/suggested-commands.js';
import type { Terminal } from '../../base/context.js';
import type { Remedy } from '../../base/failure.js';
import { Failure } from '../../base/failure.js';
import type { Confirmation, RunChangeOptions, SeparateConfirmation } from './change.js';

type Consent = Pick<RunChangeOptions, 'yes' | 'confirm'>;

/**
 * Whether the command-line flags confirm the change. Destructive changes require `--confirm NAME` in addition to
 * `--yes`, because operators often pass `--yes` out of habit. The name alone is sufficient, too.
 */
export function isConfirmedByFlags(confirmation: Confirmation, { yes = false, confirm }: Consent): boolean {
  const name =
    confirmation.name ??
    confirmation.nameWithYes ??
    (confirm === undefined ? undefined : confirmation.cluster);
  if (name === undefined) return yes;
  refuseWrongName(confirm, name);
  if (!yes || confirm !== undefined) return confirm !== undefined;
  throw new Failure({
    exit: 'usage',
    what: 'this command requires the cluster name in addition to --yes',
    ...needsNameAdvice(name),
  });
}

/** @param confirm the value of `--confirm` */
export function refuseWrongName(confirm: string | undefined, name: string): void {
  if (confirm !== undefined && confirm !== name) throw wrongName(`--confirm ${confirm}`, name);
}

/**
 * Prompts for confirmation and returns false if the operator declines. Throws Failure if there is no terminal or the
 * operator types the wrong cluster name.
 */
export async function promptForConfirmation(
  { question: text, name, nameWithYes = name, isOptional }: Confirmation,
  { prompt }: Terminal,
): Promise<boolean> {
  if (prompt === undefined && isOptional) return true;
  if (prompt === undefined)
    throw new Failure({
      exit: 'usage',
      what: 'this command requires confirmation, but no terminal is available',
      ...(nameWithYes === undefined ? { next: rerunCommand('--yes') } : needsNameAdvice(nameWithYes)),
    });
  const cluster = selectedCluster();
  const question =
    cluster === undefined || text.split(/[\s,.?]/).includes(cluster) ? text : `Cluster ${cluster}: ${text}`;
  if (name === undefined) return /^y(es)?$/i.test((await prompt(`${question} [y/N] `)).trim());
  const typed = (await prompt(`${question}\nType the name of the cluster (${name}) to continue: `)).trim();
  if (typed !== name) throw wrongName(typed === '' ? 'an empty answer' : JSON.stringify(typed), name);
  return true;
}

/** Throws Failure unless the option has the answer or, if it is absent, the operator types the answer. */
export async function requireSeparateConfirmation(
  confirmation: SeparateConfirmation | undefined,
  prompt?: Terminal['prompt'],
): Promise<void> {
  if (confirmation === undefined) return;
  const { facts, action, answer, option, given } = confirmation;
  const typed = given ?? (await prompt?.(`${facts.join('\n')}\nTo ${action}, type ${answer}: `));
  if (typed?.trim() === answer) return;
  throw new Failure({
    exit: 'refused',
    what: `a separate confirmation with ${answer} is required to ${action}`,
    where: facts,
    next: rerunCommandWithOption(option, answer),
  });
}

function wrongName(typed: string, name: string): Failure {
  return new Failure({
    exit: 'refused',
    what: `${typed} is not the name of this cluster (${name})`,
    next: 'check that --cluster or --state selects the intended cluster, then run the command again',
  });
}

function needsNameAdvice(cluster: string): Remedy {
  return { next: rerunCommand('--yes', '--confirm', shellQuote(cluster)) };
}
