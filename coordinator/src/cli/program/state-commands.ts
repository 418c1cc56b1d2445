/** The coordinator's own state, on the way to another host. */
import { command, commandGroup, context, runCommand } from './program.js';

export function stateCommands(): void {
  const state = commandGroup('state', "export, import or refresh the coordinator's state, CA keys included");
  command(state, 'export <file>', 'export the state into an encrypted file')
    .option('--passphrase-file <file>', 'file with the passphrase in its first line')
    .action((file: string, options: { passphraseFile?: string }) =>
      runCommand(async () =>
        (await import('../commands/state.js')).exportState(await context(), file, options.passphraseFile),
      ),
    );
  command(state, 'import <file>', 'import an exported state into a new state directory')
    .option('--passphrase-file <file>', 'file with the passphrase in its first line')
    .action((file: string, options: { passphraseFile?: string }) =>
      runCommand(async () =>
        (await import('../commands/state.js')).importState(await context(), file, options.passphraseFile),
      ),
    );
  command(state, 'refresh', 'update a stale state from the agents; the cluster is not changed')
    .option('-f, --file <file>', 'topology with the current addresses, if every agent has moved')
    .option('--dry-run', 'print the differences, change nothing')
    .action((options: { file?: string; dryRun?: boolean }) =>
      runCommand(async () => (await import('../commands/state.js')).refresh(await context(), options)),
    );
}
