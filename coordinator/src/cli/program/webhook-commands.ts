/** Registers the commands for the webhook. */
import { command, commandGroup, context, runCommand } from './program.js';

export function webhookCommands(): void {
  const webhook = commandGroup('webhook', 'test the webhook that the agents notify of repairs and problems');
  command(webhook, 'test', 'send a test message from every agent').action(() =>
    runCommand(async () => (await import('../commands/webhook-test.js')).webhookTest(await context())),
  );
}
