/** Other data in the place of the cluster's, and taking that back. */
import { InvalidArgumentError, Option } from 'commander';
import { command, context, duration, program, runCommand } from './program.js';

/** A large database is read in as a whole when etcd starts. */
const timeoutMsDefault = 5 * 60_000;
/** What an agent takes. */
const bumpMax = 1_000_000_000_000;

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
  readonly resume?: boolean;
}

export function restoreCommands(): void {
  const restore = command(program, 'restore [file]', 'replace all data of the cluster with a snapshot')
    .option('--without <node...>', 'nodes that are unreachable; they rejoin later', [])
    .option(
      '--bump-revision <n>',
      'raise the revision by N (if left out: above every revision that clients have seen)',
      revisions,
    )
    .option('--skip-hash-check', "accept a copy of a member's database, which has no checksum")
    .addOption(
      new Option('--resume', 'resume an interrupted restore, or inform nodes that were away').conflicts(
        'dryRun',
      ),
    )
    .option('--dry-run', 'test the snapshot on the nodes and print the plan, change nothing')
    .option('-y, --yes', 'do not ask; needs --confirm')
    .option('--confirm <name>', 'name of the cluster, for scripts')
    .option('--timeout <duration>', 'time limit for the members to start', duration, timeoutMsDefault)
    .addHelpText('after', restoreHelp)
    .action((file: string | undefined, options: RestoreOptions) =>
      runCommand(async () => {
        const {
          restore: run,
          resumeRestore,
          noFileNamed: nameAFile,
        } = await import('../commands/restore.js');
        if (options.resume === true) return resumeRestore(await context(), options.timeout);
        const named = fileAndNodes(file, options.without);
        if (named.file === undefined) throw nameAFile();
        return run(await context(), named.file, {
          ...flags({ ...options, without: named.without }),
          bumpRevision: options.bumpRevision,
          skipHashCheck: options.skipHashCheck === true,
        });
      }),
    );
  command(restore, 'undo', 'undo the newest restore: put the former data back on every node').action(
    (_options: unknown, own: { optsWithGlobals(): Common }) =>
      runCommand(async () =>
        (await import('../commands/restore-undo.js')).restoreUndo(
          await context(),
          flags(own.optsWithGlobals()),
        ),
      ),
  );
}

/** `--without NODE...` takes all words that follow it, the file too where that comes last. */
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
  if (!(number <= bumpMax)) throw new InvalidArgumentError(`It is not a number from 0 to ${bumpMax}.`);
  return number;
}

const restoreHelp = `
Nothing is stopped before the snapshot has arrived on every node and was tried there, and nothing is deleted: the data of
before is moved aside and comes back with coordinator restore undo. Interrupted: coordinator restore --resume.`;
