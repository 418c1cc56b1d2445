/** Registers the commands for the recovery file, state backups and the rebuild of a lost cluster. */
import type { BackupInitRequest } from '../../operations/backup/init-backup.js';
import type { RecoveryFlags } from '../commands/backup.js';
import { credentialsFileOption, recoveryFileOption } from './offsite-options.js';
import { command, commandGroup, context, program, runCommand } from './program.js';

export function backupCommands(): void {
  const backup = commandGroup(
    'backup',
    "create or check the recovery file, and back up the coordinator's state to S3",
  );
  const load = () => import('../commands/backup.js');
  command(backup, 'init', 'create the recovery file, which decrypts the snapshots and the state in S3')
    .requiredOption('--recovery-file <file>', 'file to create, outside the state directory')
    .option('-f, --file <file>', 'topology file with snapshots.s3, if that is not applied yet')
    .option('--rotate', 'replace the key; existing backups still need the previous recovery file')
    .action((options: BackupInitRequest) =>
      runCommand(async () => (await load()).backupInit(await context(), options)),
    );
  command(
    backup,
    'state',
    'upload the state directory now; commands that change it do this automatically',
  ).action(() =>
    runCommand(async () => (await load()).backupState(await context()), 'exit', { backsUp: false }),
  );
  command(backup, 'verify', 'check that a recovery file opens the newest backups, without changing anything')
    .addOption(recoveryFileOption())
    .addOption(credentialsFileOption())
    .action((options: RecoveryFlags) =>
      runCommand(async () => (await load()).backupVerify(await context(), options)),
    );
  command(program, 'rebuild', 'forget the hosts of a completely lost cluster, to restore it on new hosts')
    .option('--dry-run', 'print the plan without making changes')
    .option('-y, --yes', 'do not prompt; requires --confirm')
    .option('--confirm <name>', 'the cluster name, to confirm without a prompt')
    .action((options: { dryRun?: boolean; yes?: boolean; confirm?: string }) =>
      runCommand(async () => (await import('../commands/rebuild.js')).rebuild(await context(), options)),
    );
}
