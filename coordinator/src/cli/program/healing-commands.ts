/** Registers the commands that monitor, pause and resume automatic repair. */
import {
  command,
  commandGroup,
  context,
  duration,
  outputFormat,
  program,
  runCommand,
  wholeNumber,
} from './program.js';

interface EventOptions {
  readonly follow?: boolean;
  readonly node?: string;
  readonly since?: number;
  readonly limit?: number;
}

export function healingCommands(): void {
  const heal = commandGroup('heal', 'show, pause and resume automatic repair');
  command(heal, 'status', 'show the repair state of every node').action(() =>
    runCommand(async () => (await import('../commands/heal.js')).healStatus(await context())),
  );
  command(heal, 'pause', 'pause repairs on all nodes for a limited time')
    .requiredOption('--for <duration>', 'duration, such as 30m or 2h', duration)
    .requiredOption('--reason <text>', 'reason, shown by status and explain')
    .action((options: { for: number; reason: string }) =>
      runCommand(async () =>
        (await import('../commands/heal.js')).healPause(await context(), {
          forMs: options.for,
          reason: options.reason,
        }),
      ),
    );
  command(heal, 'resume', 'resume repairs on all nodes').action(() =>
    runCommand(async () => (await import('../commands/heal.js')).healResume(await context())),
  );
  command(program, 'events', 'show the event log of all agents')
    .option('--follow', 'stream new events until interrupted')
    .option('--node <name>', 'filter by node')
    .option('--since <duration>', 'show only events newer than this, such as 1h', duration)
    .option('--limit <n>', 'maximum number of events; defaults to 100 unless --since is set', wholeNumber)
    .action((options: EventOptions) =>
      runCommand(
        async () => {
          const { events, followEvents } = await import('../commands/events.js');
          const flags = { node: options.node, sinceMs: options.since, limit: options.limit };
          return options.follow === true
            ? followEvents(await context(), flags, outputFormat())
            : events(await context(), flags);
        },
        options.follow === true ? 'own' : 'exit',
      ),
    );
}
