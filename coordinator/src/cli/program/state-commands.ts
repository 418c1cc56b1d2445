/** The coordinator's own state, on the way to another host. */
import { command, commandGroup, context, runCommand } from './program.js';

export function stateCommands(): void {
  const state = commandGroup('state', "export or import the coordinator's state, CA keys included");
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
}
