/** Registers the `audit` and `support-bundle` commands. */
import { command, commandGroup, context, duration, program, runCommand, wholeNumber } from './program.js';

interface ListOptions {
  readonly action?: string;
  readonly node?: string;
  readonly since?: number;
  readonly limit?: number;
}

export function auditCommands(): void {
  command(
    program,
    'support-bundle [file]',
    'collect versions, status, events and logs for a bug report (no keys or etcd data)',
  ).action((file: string | undefined) =>
    runCommand(async () =>
      (await import('../commands/support-bundle.js')).supportBundle(await context(), file),
    ),
  );
  const audit = commandGroup('audit', 'show the audit log of past operations');
  command(audit, 'list', 'list finished and unfinished operations, oldest first')
    .option('--action <words>', 'filter by command, such as restore or "member remove"')
    .option('--node <name>', 'filter by node')
    .option('--since <duration>', 'show only operations newer than this, such as 30m or 24h', duration)
    .option('--limit <n>', 'maximum number of operations; defaults to 30 unless --since is set', wholeNumber)
    .action(({ action, node, since, limit }: ListOptions) =>
      runCommand(async () =>
        (await import('../commands/audit.js')).auditList(await context(), {
          action,
          node,
          sinceMs: since,
          limit,
        }),
      ),
    );
  command(
    audit,
    'show <id>',
    "show an operation's plan and steps, and the cluster state before and after it ran",
  ).action((id: string) =>
    runCommand(async () => (await import('../commands/audit.js')).auditShow(await context(), id)),
  );
}
