/** Registers the `data` commands, which list, read, delete and restore etcd keys. */
import { InvalidArgumentError, Option } from 'commander';
import type { DataRestoreFlags } from '../commands/data-restore.js';
import { credentialsFileOption, recoveryFileOption } from './offsite-options.js';
import { command, commandGroup, context, outputFormat, runCommand, wholeNumber } from './program.js';

export function dataCommands(): void {
  const data = commandGroup('data', 'list, read, delete and restore keys');
  command(data, 'list [prefix]', 'count keys by path, without reading values')
    .option('--depth <n>', 'number of path segments to group by', wholeNumber)
    .option('--keys', 'print key names instead of counts, one per line')
    .action((prefix: string | undefined, options: { depth?: number; keys?: boolean }) =>
      runCommand(async () =>
        (await import('../commands/data-list.js')).dataList(await context(), prefix ?? '', {
          depth: options.depth,
          keys: options.keys === true,
          format: outputFormat(),
        }),
      ),
    );
  command(data, 'get <key>', "print a key's value; -o json includes its revisions").action((key: string) =>
    runCommand(async () =>
      (await import('../commands/data-get.js')).dataGet(await context(), key, outputFormat()),
    ),
  );
  command(
    data,
    'delete [prefixes...]',
    'take a verified snapshot, then delete all keys with the given prefixes',
  )
    .addOption(
      new Option('--preset <name>', 'use the predefined prefixes for this platform').choices([
        'openshift',
        'kubernetes',
      ]),
    )
    .option('--snapshot <file>', 'snapshot path (default: a new file in the current directory)')
    .option('--dry-run', 'count the keys without deleting them')
    .option('-y, --yes', 'skip the confirmation prompt')
    .option('--confirm <name>', 'cluster name; required with --yes')
    .action((prefixes: string[], options: DeleteOptions) =>
      runCommand(async () =>
        (await import('../commands/data-delete.js')).dataDelete(await context(), {
          prefixes,
          preset: options.preset,
          snapshot: options.snapshot,
          dryRun: options.dryRun === true,
          yes: options.yes === true,
          confirm: options.confirm,
        }),
      ),
    );
  command(data, 'restore [prefix]', 'restore the keys under a prefix from a snapshot or an earlier revision')
    .option('--all', 'restore all keys instead of those under a prefix')
    .option('--from <snapshot>', 'read the keys from this snapshot: a file, [NODE:|s3:]NAME or [s3:]latest')
    .addOption(recoveryFileOption())
    .addOption(credentialsFileOption())
    .option('--revision <n>', "read the keys from the cluster's history at this revision", revisionNumber)
    .option('--overwrite', 'also restore keys that exist with a different value')
    .option('--dry-run', 'show the difference without restoring any keys')
    .option('-y, --yes', 'skip the confirmation prompt')
    .option('--confirm <name>', 'cluster name; required with --overwrite --yes')
    .action((prefix: string | undefined, options: DataRestoreFlags) =>
      runCommand(async () =>
        (await import('../commands/data-restore.js')).dataRestore(await context(), prefix, options),
      ),
    );
}

/** Revisions are 64-bit numbers, and etcd would interpret 0 as the current revision. */
function revisionNumber(text: string): string {
  if (!/^[1-9]\d{0,17}$/.test(text)) throw new InvalidArgumentError('Expected a revision of 1 or more.');
  return text;
}

interface DeleteOptions {
  readonly preset?: 'openshift' | 'kubernetes';
  readonly snapshot?: string;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly confirm?: string;
}
