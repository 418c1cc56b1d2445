/** Registers the `monitoring` commands. */
import { InvalidArgumentError } from 'commander';
import type { ExportOptions } from '../../operations/monitoring/plan/plan-export.js';
import { command, commandGroup, context, runCommand } from './program.js';

export function monitoringCommands(): void {
  const monitoring = commandGroup('monitoring', 'set up Prometheus and Grafana');
  command(monitoring, 'export', 'write a read-only certificate, scrape jobs, alert rules and a dashboard')
    .argument('<dir>', 'a new directory, or the directory of an earlier export to update', directory)
    .option('--name <name>', 'name of the certificate (default: prometheus)')
    .option('--path <dir>', 'absolute path of the directory on the Prometheus host (default: relative paths)')
    .option(
      '--docs-url <url>',
      'address of the alerts.md page that the alerts link to (default: the installed copy)',
    )
    .action((dir: string, options: ExportOptions) =>
      runCommand(async () =>
        (await import('../commands/monitoring.js')).monitoringExport(await context(), dir, options),
      ),
    );
}

/** An empty argument, usually an unset shell variable, would otherwise mean the current directory. */
function directory(text: string): string {
  if (text === '') throw new InvalidArgumentError('Expected a directory.');
  return text;
}
