/** Registers the `restore` and `restore undo` commands. */
import { type Command, Help, InvalidArgumentError, Option } from 'commander';
import { credentialsFileOption, recoveryFileOption } from './offsite-options.js';
import { command, context, duration, program, runCommand } from './program.js';

/** The default timeout for members to start. Startup can take minutes, because etcd reads its entire database. */
const timeoutMsDefault = 5 * 60_000;
/** The largest value of `--bump-revision` that an agent accepts. */
const bumpMax = 1_000_000_000_000;

/** The options of `restore` that do not apply to `restore undo`, although Commander accepts them there. */
const snapshotOptions = ['bump-revision', 'skip-hash-check', 'recovery-file', 'credentials-file'];

interface Common {
  readonly without: string[];
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly confirm?: string;
  readonly timeout: number;
}

interface RestoreOptions extends Common {
  readonly bumpRevision?: number;
  readonly skipHashCheck?: boolean;
  readonly recoveryFile?: string;
  readonly credentialsFile?: string;
  readonly resume?: boolean;
}

export function restoreCommands(): void {
  const restore = command(
    program,
    'restore [file]',
    'replace all cluster data with a snapshot (a file, [NODE:|s3:]NAME or [s3:]latest)',
  )
    .addOption(recoveryFileOption())
    .addOption(credentialsFileOption())
    .option('--without <node...>', 'skip these unreachable nodes; they rejoin later', [])
    .option(
      '--bump-revision <n>',
      'raise the revision by N; by default, it is raised above any revision that clients have seen',
      revisions,
    )
    .option('--skip-hash-check', "accept a copy of a member's database, which has no checksum")
    .addOption(
      new Option('--resume', 'resume an interrupted restore, or update nodes that missed it').conflicts(
        'dryRun',
      ),
    )
    .option('--dry-run', 'test the snapshot on the nodes and print the plan without changing the cluster')
    .option('-y, --yes', 'skip the confirmation prompt; requires --confirm')
    .option('--confirm <name>', 'cluster name; required with --yes')
    .option('--timeout <duration>', 'how long to wait for the members to start', duration, timeoutMsDefault)
    .addHelpText('after', restoreHelp)
    .action((file: string | undefined, options: RestoreOptions) =>
      runCommand(async () => {
        const {
          restore: run,
          resumeRestore,
          missingSnapshotArgument: nameAFile,
        } = await import('../commands/restore.js');
        if (options.resume === true) return resumeRestore(await context(), options.timeout);
        const named = fileAndNodes(file, options.without);
        if (named.file === undefined) throw nameAFile();
        const { recoveryFile, credentialsFile } = options;
        return run(
          await context(),
          { argument: named.file, recoveryFile, credentialsFile },
          {
            ...flags({ ...options, without: named.without }),
            bumpRevision: options.bumpRevision,
            skipHashCheck: options.skipHashCheck === true,
          },
        );
      }),
    );
  command(restore, 'undo', 'undo the latest restore and return every node to its previous data')
    .configureHelp({
      ...restore.configureHelp(),
      visibleOptions: (undo) => [...undoHelpOptions(restore), ...new Help().visibleOptions(undo)],
    })
    .action((_options: unknown, own: { optsWithGlobals(): RestoreOptions }) =>
      runCommand(async () => {
        const options = own.optsWithGlobals();
        const unsupported = restore.options
          .filter((option) => restore.getOptionValueSource(option.attributeName()) === 'cli')
          .filter((option) => snapshotOptions.includes(option.name()))
          .map((option) => `--${option.name()}`);
        return (await import('../commands/restore-undo.js')).restoreUndo(await context(), {
          ...flags(options),
          resume: options.resume === true,
          unsupported,
        });
      }),
    );
}

/**
 * Returns the options to show in the help for `restore undo`. They are defined on the parent `restore` command, so
 * Commander would not list them by default.
 */
function undoHelpOptions(restore: Command): Option[] {
  return [
    new Option('--dry-run', 'print the plan without changing the cluster'),
    new Option('--resume', 'resume an interrupted undo; never start one'),
    ...restore.options.filter((option) => ['without', 'yes', 'confirm', 'timeout'].includes(option.name())),
  ];
}

/**
 * Separates the snapshot file name from the node names, because `--without NODE...` consumes all remaining arguments,
 * including a trailing file name.
 */
export function fileAndNodes(
  file: string | undefined,
  without: readonly string[],
): { readonly file: string | undefined; readonly without: string[] } {
  return file === undefined && without.length > 1
    ? { file: without.at(-1), without: without.slice(0, -1) }
    : { file, without: [...without] };
}

function flags({ without, dryRun, yes, confirm, timeout }: Common) {
  return { without, dryRun: dryRun === true, yes: yes === true, confirm, timeoutMs: timeout };
}

function revisions(text: string): number {
  const number = /^\d{1,13}$/.test(text) ? Number(text) : Number.NaN;
  if (!(number <= bumpMax)) throw new InvalidArgumentError(`Expected a number from 0 to ${bumpMax}.`);
  return number;
}

const restoreHelp = `
etcd keeps running until the snapshot has been uploaded and tested on every node. The existing data is moved aside, not
deleted. To roll back, run coordinator restore undo. To resume after an interruption, run coordinator restore --resume.`;
