/** Going on without a quorum. */
import { Option } from 'commander';
import { command, context, duration, program, runCommand } from './program.js';

/** A large database is read in as a whole when etcd starts. */
const timeoutMsDefault = 5 * 60_000;

interface RecoverOptions {
  readonly giveUp: string[];
  readonly from?: string;
  readonly resume?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly confirm?: string;
  readonly timeout: number;
}

export function recoveryCommands(): void {
  command(program, 'recover', 'rebuild the cluster from one member after quorum loss')
    .option('--give-up <node...>', 'unreachable hosts to go on without', [])
    .option('--from <node>', 'take the data of this node (default: the most recent)')
    .addOption(
      new Option('--resume', 'resume an interrupted recovery, or inform nodes that were away').conflicts(
        'dryRun',
      ),
    )
    .option('--dry-run', 'show the data of each node and what could be lost, change nothing')
    .option('-y, --yes', 'do not ask; needs --confirm')
    .option('--confirm <name>', 'name of the cluster, for scripts')
    .option('--timeout <duration>', 'time limit for the members to start', duration, timeoutMsDefault)
    .action((options: RecoverOptions) =>
      runCommand(async () => {
        const { recover, resumeRecovery } = await import('../commands/recover.js');
        if (options.resume === true) return resumeRecovery(await context(), options.timeout);
        return recover(await context(), {
          giveUp: options.giveUp,
          from: options.from,
          dryRun: options.dryRun === true,
          yes: options.yes === true,
          confirm: options.confirm,
          timeoutMs: options.timeout,
        });
      }),
    );
}
