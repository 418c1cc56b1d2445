/** What was done, by whom, and how it ended; and what a bug report needs. */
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
    'write one file for a bug report: versions, status, events and logs, without keys and data',
  ).action((file: string | undefined) =>
    runCommand(async () =>
      (await import('../commands/support-bundle.js')).supportBundle(await context(), file),
    ),
  );
  const audit = commandGroup('audit', 'show past operations: who, what and how they ended');
  command(audit, 'list', 'list operations, the newest last, unfinished ones included')
    .option('--action <words>', 'only this command, such as restore or "member remove"')
    .option('--node <name>', 'only operations on this node')
    .option('--since <duration>', 'only the last 30m, 24h, …', duration)
    .option('--limit <n>', 'maximum number of operations (30 where --since is not given)', wholeNumber)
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
  command(audit, 'show <id>', 'show one operation: plan, steps, state before and after').action(
    (id: string) =>
      runCommand(async () => (await import('../commands/audit.js')).auditShow(await context(), id)),
  );
}
