/** Runs the coordinator in a pseudo-terminal, where it shows spinners and Ctrl-C signals its whole process group. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { shellQuote } from '@etcd-agent/protocol/shell-quote';
import { programPaths } from './programs.js';

/** Presses Ctrl-C once, as soon as the screen matches `trigger`, and waits for the exit. */
export async function interruptInTerminal(
  args: readonly string[],
  trigger: RegExp,
  env: NodeJS.ProcessEnv = {},
): Promise<{ code: number | null; screen: string }> {
  const command = [process.execPath, programPaths.coordinator, ...args].map(shellQuote).join(' ');
  const child = spawn('script', ['-qec', `stty cols 120 rows 40; exec ${command}`, '/dev/null'], {
    env: { ...env, PATH: process.env.PATH, TERM: 'xterm' },
  });
  let screen = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    if (!trigger.test(screen) && trigger.test(screen + chunk)) child.stdin.write('\x03');
    screen += chunk;
  });
  const [code] = await once(child, 'close');
  return { code, screen };
}
