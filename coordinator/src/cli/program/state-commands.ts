/** Registers the commands that export, import and refresh the state directory. */
import { credentialsFileOption, recoveryFileOption } from './offsite-options.js';
import { command, commandGroup, context, runCommand } from './program.js';

export function stateCommands(): void {
  const state = commandGroup(
    'state',
    "export, import or refresh the coordinator's state directory; exports include the CA keys",
  );
  command(state, 'export <file>', 'export the state directory to an encrypted file')
    .option('--passphrase-file <file>', 'read the passphrase from the first line of this file')
    .action((file: string, options: { passphraseFile?: string }) =>
      runCommand(async () =>
        (await import('../commands/state.js')).exportState(await context(), file, options.passphraseFile),
      ),
    );
  command(
    state,
    'import <file>',
    'import a state export, or the backup s3:latest or s3:NAME, into a new state directory',
  )
    .option('--passphrase-file <file>', 'read the passphrase from the first line of this file')
    .addOption(recoveryFileOption())
    .addOption(credentialsFileOption())
    .action((file: string, options: { passphraseFile?: string }) =>
      runCommand(async () =>
        (await import('../commands/state.js')).importState(await context(), file, options),
      ),
    );
  command(state, 'refresh', 'update a stale state directory from the agents without changing the cluster')
    .option(
      '-f, --file <file>',
      "topology file with the current addresses; needed if every agent's address has changed",
    )
    .option('--dry-run', 'print the differences without making changes')
    .action((options: { file?: string; dryRun?: boolean }) =>
      runCommand(async () => (await import('../commands/state.js')).refresh(await context(), options)),
    );
}
