/** The keys in etcd, as operators reset them. */
import { Option } from 'commander';
import { command, commandGroup, context, outputFormat, runCommand, wholeNumber } from './program.js';

export function dataCommands(): void {
  const data = commandGroup('data', 'list, read and delete keys');
  command(data, 'list [prefix]', 'count keys by path, without reading values')
    .option('--depth <n>', 'number of path segments to group by', wholeNumber)
    .option('--keys', 'print the keys themselves, one per line')
    .action((prefix: string | undefined, options: { depth?: number; keys?: boolean }) =>
      runCommand(async () =>
        (await import('../commands/data-list.js')).dataList(await context(), prefix ?? '', {
          depth: options.depth,
          keys: options.keys === true,
          format: outputFormat(),
        }),
      ),
    );
  command(data, 'get <key>', "print a key's value; with -o json also its revisions").action((key: string) =>
    runCommand(async () =>
      (await import('../commands/data-get.js')).dataGet(await context(), key, outputFormat()),
    ),
  );
  command(data, 'delete [prefixes...]', 'delete all keys below prefixes, after a verified snapshot')
    .addOption(
      new Option('--preset <name>', 'prefixes of this kind of cluster').choices(['openshift', 'kubernetes']),
    )
    .option('--snapshot <file>', 'file for the snapshot (default: a new file in this directory)')
    .option('--dry-run', 'count the keys, change nothing')
    .option('-y, --yes', 'do not ask')
    .option('--confirm <name>', 'name of the cluster; needed with --yes')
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
}

interface DeleteOptions {
  readonly preset?: 'openshift' | 'kubernetes';
  readonly snapshot?: string;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly confirm?: string;
}
