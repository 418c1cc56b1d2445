/** Registers the `etcd install` command. */
import { command, commandGroup, context, runCommand } from './program.js';

export function etcdCommands(): void {
  const etcd = commandGroup('etcd', 'install etcd on the hosts');
  command(
    etcd,
    'install [nodes...]',
    'install etcd as configured in etcd.install on hosts that lack it, without starting it',
  )
    .option('--dry-run', 'print the plan for each host without making changes')
    .option('--file <file>', 'file referenced by etcd.install; needed after a state import')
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
