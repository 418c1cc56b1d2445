/** Registers `coordinator ui`. */
import { InvalidArgumentError } from 'commander';
import { command, context, outputFormat, program, runCommand } from './program.js';

export function uiCommands(): void {
  command(program, 'ui', 'serve a read-only live page on loopback')
    .option('--port <number>', 'listen on this port instead of a random one', portNumber)
    .action(({ port = 0 }: { port?: number }) =>
      runCommand(
        async () => (await import('../commands/ui.js')).ui(await context(), port, outputFormat()),
        'own',
      ),
    );
}

function portNumber(text: string): number {
  if (!/^\d{1,5}$/.test(text) || Number(text) > 65_535)
    throw new InvalidArgumentError('Expected a port number up to 65535.');
  return Number(text);
}
