/** Registers the `snapshot` commands. */
import { InvalidArgumentError } from 'commander';
import type { SnapshotListFlags } from '../commands/snapshot-list.js';
import { credentialsFileOption, recoveryFileOption } from './offsite-options.js';
import { command, commandGroup, context, duration, runAndRenew, runCommand, wholeNumber } from './program.js';

const keepDefault = 8;
const maxAgeMsDefault = 30 * 24 * 60 * 60 * 1000;

export function snapshotCommands(): void {
  const snapshot = commandGroup('snapshot', 'save, fetch, upload, list, verify and prune snapshots');
  command(snapshot, 'save [file]', 'save a snapshot, from a follower if possible')
    .option('--from <node>', 'take the snapshot from this node, even if it has lost contact with the cluster')
    .option('--verify', 'verify the snapshot with a test restore')
    .action((file: string | undefined, options: { from?: string; verify?: boolean }) =>
      runAndRenew(
        async (given) =>
          (await import('../commands/snapshot-save.js')).snapshotSave(given, {
            file,
            from: options.from,
            verify: options.verify === true,
          }),
        false,
      ),
    );
  command(snapshot, 'fetch', 'copy the newest scheduled snapshot from the agents to a directory')
    .requiredOption('--to <dir>', 'existing directory to copy the snapshot to')
    .option('--keep <count>', 'number of fetched snapshots to keep in the directory', atLeastOne, keepDefault)
    .action((options: { to: string; keep: number }) =>
      runCommand(async () =>
        (await import('../commands/snapshot-fetch.js')).snapshotFetch(await context(), options),
      ),
    );
  command(snapshot, 'upload', 'take a snapshot now and upload it to the S3 destination')
    .option('--from <node>', 'take the snapshot on this node')
    .action((options: { from?: string }) =>
      runCommand(async () =>
        (await import('../commands/snapshot-upload.js')).snapshotUpload(await context(), options.from),
      ),
    );
  command(snapshot, 'list', 'list snapshots saved locally, on agents and in the bucket')
    .option('--all', 'list every snapshot in the bucket instead of the newest 20')
    .addOption(credentialsFileOption())
    .action((options: SnapshotListFlags) =>
      runCommand(async () =>
        (await import('../commands/snapshot-list.js')).snapshotList(await context(), options),
      ),
    );
  command(
    snapshot,
    'verify <snapshot>',
    'check a snapshot (a file, [NODE:|s3:]NAME or [s3:]latest) and test-restore it on an agent',
  )
    .option('--on <node>', 'node for the test restore')
    .addOption(recoveryFileOption())
    .addOption(credentialsFileOption())
    .action(
      (
        argument: string,
        { on, ...files }: { on?: string; recoveryFile?: string; credentialsFile?: string },
      ) =>
        runCommand(async () =>
          (await import('../commands/snapshot-verify.js')).snapshotVerify(
            await context(),
            { argument, ...files },
            on,
          ),
        ),
    );
  command(snapshot, 'prune', 'delete old snapshots, keeping the newest verified ones')
    .option('--keep <count>', 'number of verified snapshots to keep', wholeNumber, keepDefault)
    .option(
      '--max-age <duration>',
      'delete snapshots older than this, except the newest verified one',
      duration,
      maxAgeMsDefault,
    )
    .option('--dry-run', 'list the snapshots to prune without deleting them')
    .option('-y, --yes', 'skip the confirmation prompt')
    .action((options: { keep: number; maxAge: number; dryRun?: boolean; yes?: boolean }) =>
      runCommand(async () =>
        (await import('../commands/snapshot-prune.js')).snapshotPrune(await context(), {
          keep: options.keep,
          maxAgeMs: options.maxAge,
          dryRun: options.dryRun === true,
          yes: options.yes === true,
        }),
      ),
    );
}

function atLeastOne(text: string): number {
  const count = wholeNumber(text);
  if (count === 0) throw new InvalidArgumentError('Expected 1 or more.');
  return count;
}
