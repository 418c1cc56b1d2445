/**
 * Suggests commands on the operator's route: `apply --converge` for an operator who uses it, and its manual stages for
 * one who runs those.
 */

import { shellQuote } from './shell-quote.js';
import { coordinator } from './suggested-commands.js';

/** The topology file and the options of `apply --converge`, or undefined on the manual route. */
let converging: { readonly file: string; readonly options: readonly string[] } | undefined;

/** Selects the route before anything is printed. Pass undefined for the manual route. */
export function setConvergeFile(file: string | undefined, options: readonly string[] = []): void {
  converging = file === undefined ? undefined : { file, options };
}

/** Returns the command that applies the topology file. `placeholder` names the file on the manual route. */
export function suggestedApplyCommand(placeholder = 'FILE'): string {
  if (converging === undefined) return `${coordinator()} apply -f ${placeholder}`;
  const { file, options } = converging;
  return `${coordinator()} apply -f ${[file, '--converge', ...options].map(shellQuote).join(' ')}`;
}

/**
 * Returns the command that sends the stored topology again, on either route. The operator's last file may be older, and
 * would revert another administrator's change.
 */
export function resendTopologyCommand(storedFile = 'CURRENT_FILE'): string {
  return `${coordinator()} apply -f ${shellQuote(storedFile)}`;
}

/** Returns the command that runs a stage. Use it only if `apply --converge` would select that stage too. */
export function suggestedStageCommand(stage: string): string {
  return manualOrConvergeAdvice(`${coordinator()} ${stage}`);
}

/** Like `suggestedStageCommand`, for manual advice that has several steps. */
export function manualOrConvergeAdvice(manual: string): string {
  return converging === undefined ? manual : suggestedApplyCommand();
}

/** Returns the command that installs a new host and replaces the lost one's member, on either route. */
export function suggestedReplaceCommand(): string {
  const command =
    converging === undefined ? `${coordinator()} apply -f FILE --converge` : suggestedApplyCommand();
  return converging?.options.includes('--package') ? command : `${command} --package etcd-agent_*.deb`;
}

/** Returns the command that upgrades the agents, with a placeholder for the package files. */
export function suggestedAgentUpgradeCommand(): string {
  return `${suggestedStageCommand('install')} --package FILES`;
}
