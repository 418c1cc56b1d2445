/** Registers the `compact`, `defrag`, `restart`, `upgrade`, `alarm` and `quota` commands. */
import { InvalidArgumentError, Option } from 'commander';
import { parseSize, whyNotSize } from '../../base/sizes.js';
import {
  command,
  commandGroup,
  context,
  duration,
  program,
  runAndRenew,
  runCommand,
  soakMsDefault,
  wholeNumber,
} from './program.js';

interface UpgradeOptions {
  readonly canary?: string;
  readonly soak: number;
  readonly snapshot?: string;
  readonly dryRun?: boolean;
  readonly exitCode?: boolean;
  readonly yes?: boolean;
}

interface RestartOptions {
  readonly pending?: boolean;
  readonly reboot?: boolean;
  readonly canary?: string;
  readonly soak: number;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

export function maintenanceCommands(): void {
  command(program, 'compact', 'compact the key history; current values are kept')
    .option('--revision <n>', 'compact at this revision instead of the latest', revision)
    .option('--keep <n>', 'number of past revisions to keep', wholeNumber, 0)
    .option('-y, --yes', 'skip the confirmation prompt')
    .action((options: { revision?: string; keep: number; yes?: boolean }) =>
      runCommand(async () =>
        (await import('../commands/compact.js')).compact(await context(), {
          revision: options.revision,
          keep: options.keep,
          yes: options.yes === true,
        }),
      ),
    );
  command(program, 'defrag [nodes...]', 'defragment members one at a time, leader last')
    .option('--dry-run', 'print the order in which members would be processed, without making changes')
    .option('--force', 'proceed despite a known bug in this etcd version')
    .option('-y, --yes', 'skip members that are down; may block writes for several seconds')
    .action((nodes: string[], options: { dryRun?: boolean; force?: boolean; yes?: boolean }) =>
      runCommand(async () =>
        (await import('../commands/defrag.js')).defrag(await context(), {
          nodes,
          dryRun: options.dryRun === true,
          force: options.force === true,
          yes: options.yes === true,
        }),
      ),
    );
  command(program, 'restart [nodes...]', 'restart members one at a time, leader last (default: all)')
    .option('--pending', 'restart only members with a pending restart, as shown by status')
    .option('--reboot', 'reboot the hosts, for example to apply OS updates')
    .option('--canary <node>', 'restart this member first, then monitor the cluster before continuing')
    .option(
      '--soak <duration>',
      'how long to monitor the cluster after restarting the canary, such as 10m',
      duration,
      soakMsDefault,
    )
    .option('--dry-run', 'print the order in which members would be processed, without making changes')
    .option('-y, --yes', 'skip the confirmation prompt')
    .action((nodes: string[], options: RestartOptions) =>
      runAndRenew(
        async (given) =>
          (await import('../commands/restart.js')).restart(given, {
            nodes,
            pending: options.pending === true,
            reboot: options.reboot === true,
            canary: options.canary,
            soakMs: options.soak,
            dryRun: options.dryRun === true,
            yes: options.yes === true,
          }),
        options.dryRun,
      ),
    );
  command(program, 'upgrade', 'take a verified snapshot, then upgrade etcd one member at a time')
    .option('--canary <node>', 'upgrade this member first, then monitor the cluster before continuing')
    .option(
      '--soak <duration>',
      'how long to monitor the cluster after upgrading the canary, such as 1h',
      duration,
      soakMsDefault,
    )
    .option('--snapshot <file>', 'snapshot path (default: a new file in the current directory)')
    .option('--dry-run', 'print the upgrade order and any blockers without restarting members')
    .option('--exit-code', 'with --dry-run, exit with code 8 if any member needs upgrading')
    .option('-y, --yes', 'skip the confirmation prompt')
    .action((options: UpgradeOptions) =>
      runAndRenew(
        async (given) =>
          (await import('../commands/upgrade.js')).upgrade(given, {
            canary: options.canary,
            soakMs: options.soak,
            snapshot: options.snapshot,
            dryRun: options.dryRun === true,
            exitCode: options.exitCode === true,
            yes: options.yes === true,
          }),
        options.dryRun,
      ),
    );
  const alarm = commandGroup('alarm', 'list and disarm etcd alarms');
  command(alarm, 'list', 'list active alarms and how to clear them').action(() =>
    runCommand(async () => (await import('../commands/alarm.js')).alarmList(await context())),
  );
  command(
    alarm,
    'disarm [type]',
    'disarm an alarm once its cause is fixed, then test a write on every healthy member',
  )
    // This command never prompts, but scripts pass --yes to every step of the NOSPACE procedure.
    .addOption(new Option('-y, --yes').hideHelp())
    .action((type: string | undefined) =>
      runCommand(async () => (await import('../commands/alarm.js')).alarmDisarm(await context(), type)),
    );
  const quota = commandGroup('quota', 'show or set the database size quota').action(() =>
    runCommand(async () => (await import('../commands/quota.js')).quota(await context())),
  );
  const set = command(quota, 'set', 'set the quota with a rolling restart, leader last');
  set
    .argument('<size>', 'size, such as 4GiB, 512MiB or 4294967296', bytesOf)
    .option('-y, --yes', 'skip the confirmation prompt')
    .action((bytes: number, options: { yes?: boolean }) =>
      runCommand(async () =>
        (await import('../commands/quota.js')).quotaSet(await context(), {
          bytes,
          yes: options.yes === true,
        }),
      ),
    );
}

function revision(text: string): string {
  if (!/^[1-9]\d{0,18}$/.test(text)) throw new InvalidArgumentError('Expected a positive revision number.');
  return text;
}

function bytesOf(text: string): number {
  const bytes = parseSize(text);
  if (bytes === undefined) throw new InvalidArgumentError(`It ${whyNotSize(text, '512MiB or 4GiB')}.`);
  return bytes;
}
