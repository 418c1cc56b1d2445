/**
 * A terminal shows a command's progress, then its result, and then its notes. Tests read stdout and stderr from two pipes,
 * so the program marks the place in stderr at which it begins to write its result.
 */
import type { ProgramOutcome } from '../programs.js';

const marker = '\0';
const preload = `
  delete process.env.NODE_OPTIONS;
  const { write } = process.stdout;
  process.stdout.write = (...args) => {
    process.stdout.write = write;
    process.stderr.write(${JSON.stringify(marker)});
    return process.stdout.write(...args);
  };`;

/** The environment for a command whose outcome is passed to `inTerminalOrder`. */
export const markedOutput = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(preload)}` };

export function inTerminalOrder({ stdout, stderr }: ProgramOutcome): string {
  if (stdout !== '' && !stderr.includes(marker)) throw new Error('the command was run without markedOutput');
  return stderr.replace(marker, () => stdout);
}
