/** `coordinator ui`: serves the read-only live page until the user presses Ctrl-C. */
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { stringify } from 'yaml';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { apiVersion, type CommandView, type OutputFormat } from '../../../base/view.js';
import type { CliOptions } from '../../definitions/index.js';
import { writeStdout } from '../../output/streams.js';
import { openStatusObserver } from '../../status/observer.js';
import { signInTokenTtlMs } from '../../ui/access.js';
import { readPageAssets } from '../../ui/assets.js';
import { startUiServer } from '../../ui/server.js';

export async function uiHandler(
  { stateDir, terminal }: CommandContext,
  { port = 0, format }: CliOptions<'ui'>,
): Promise<CommandView> {
  const [source, assets] = await Promise.all([openStatusObserver(stateDir), readPageAssets()]);
  const server = await startUiServer({ port, assets, source }).catch((error: NodeJS.ErrnoException) => {
    const what = `cannot listen on 127.0.0.1 port ${port} (${error.code})`;
    throw new Failure(
      {
        exit: 'failed',
        what,
        cause: 'another program uses the port, or the port requires root',
        next: `${coordinator()} ui   # selects a free port`,
      },
      { cause: error },
    );
  });
  const interrupted = new Promise((resolve) => process.once('SIGINT', resolve).once('SIGTERM', resolve));
  const printLink = () => void writeStdout(linkText(server.newLink(), format));
  process.on('SIGUSR2', printLink);
  onEnter(printLink);
  printLink();
  terminal.show(
    [
      `Open this link in a browser. It works once, within ${signInTokenTtlMs / 60_000} minutes.`,
      `From another computer, first run: ssh -N -L ${server.port}:127.0.0.1:${server.port} ${hostname()}`,
      `Press Enter for a new link (or run kill -USR2 ${process.pid}), and Ctrl-C to stop.`,
    ].join('\n'),
  );
  await interrupted;
  await server.close();
  return { document: undefined, table: undefined };
}

function linkText(url: string, format: OutputFormat): string {
  const document = { apiVersion, kind: 'UiLink', url };
  if (format === 'table') return `${url}\n`;
  return format === 'json'
    ? `${JSON.stringify(document)}\n`
    : `---\n${stringify(document, { lineWidth: 0 })}`;
}

function onEnter(act: () => void): void {
  const { stdin } = process;
  stdin.on('error', () => {}).on('data', (input: Buffer) => input.includes('\n') && act());
  if (!stdin.isTTY) return;
  // The kernel stops a background job that reads from its terminal, and the server would stop with it. `fg` sends no
  // signal to a running job, so the state is also polled.
  const readIfForeground = () => void (isForeground() ? stdin.resume() : stdin.pause());
  readIfForeground();
  process.on('SIGCONT', readIfForeground);
  setInterval(readIfForeground, 1_000).unref();
}

function isForeground(): boolean {
  try {
    const stat = readFileSync('/proc/self/stat', 'utf8');
    const [, , group, , , terminalGroup] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return group === terminalGroup;
  } catch {
    // There is no /proc on macOS.
    return true;
  }
}
