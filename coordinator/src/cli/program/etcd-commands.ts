/** etcd itself, as a program on the hosts. */
import { command, commandGroup, context, runCommand } from './program.js';

export function etcdCommands(): void {
  const etcd = commandGroup('etcd', 'install etcd on the hosts');
  command(etcd, 'install [nodes...]', 'install the etcd of etcd.install on hosts without it; starts nothing')
    .option('--dry-run', 'print what would be installed where, change nothing')
    .option('--file <file>', 'file for etcd.install, where the state was imported')
    .action((nodes: string[], options: { dryRun?: boolean; file?: string }) =>
      runCommand(async () =>
        (await import('../commands/etcd-install.js')).etcdInstall(await context(), {
          nodes,
          dryRun: options.dryRun === true,
          file: options.file,
        }),
      ),
    );
}
