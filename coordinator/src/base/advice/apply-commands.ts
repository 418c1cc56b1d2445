/** Builds the `apply` commands that advice suggests. */

import { shellQuote } from './shell-quote.js';
import { coordinator, coordinatorCommand, selectedCluster } from './suggested-commands.js';

/** The operator's topology file, and the options of the running `apply`. */
let applied: { readonly file: string; readonly options: readonly string[] } | undefined;

/** Call this before anything is printed. */
export function setAppliedFile(file: string | undefined, options: readonly string[] = []): void {
  applied = file === undefined ? undefined : { file, options };
}

export function applyCommand(file: string, ...options: readonly string[]): string {
  return coordinatorCommand(`apply -f ${[file, ...options].map(shellQuote).join(' ')}`);
}

/** Returns the command that applies the operator's topology file, or `fallback` if that is unknown. */
export function suggestedApplyCommand(fallback = 'FILE'): string {
  return applyCommand(applied?.file ?? fallback, ...(applied?.options ?? []));
}

/** Returns a file to which the topology can be saved without overwriting another cluster's. */
export function suggestedTopologyFile(): string {
  return applied?.file ?? `${selectedCluster() ?? 'cluster'}.yaml`;
}

export function printTopologyCommand(): string {
  return `${coordinator()} topology > ${shellQuote(suggestedTopologyFile())}`;
}

/**
 * Returns the command that only sends the stored topology again. The operator's last file may be older, and would revert
 * another administrator's change.
 */
export function resendTopologyCommand(storedFile = 'CURRENT_FILE'): string {
  return applyCommand(storedFile, '--no-converge');
}

/** `apply` cannot finish a rebuild, whose last topology file may still list the lost hosts. */
export function suggestedBootstrapCommand(isRebuilding: boolean): string {
  return isRebuilding ? `${coordinator()} bootstrap` : suggestedApplyCommand();
}

/** Like `suggestedApplyCommand`, for a change that installs or upgrades an agent. */
export function suggestedInstallCommand(): string {
  const command = suggestedApplyCommand();
  return applied?.options.includes('--package') ? command : withPackageOption(command);
}

/** Returns the agent package that the coordinator's own package contains. Its launcher sets the variable. */
export function carriedPackage(): string | undefined {
  return process.env.COORDINATOR_AGENT_PACKAGE || undefined;
}

export function withPackageOption(command: string): string {
  return carriedPackage() === undefined ? `${command} --package etcd-agent_*.deb` : command;
}
