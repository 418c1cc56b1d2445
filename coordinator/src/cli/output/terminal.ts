/** Prompts on the terminal of this process. */
import { createInterface, type Interface } from 'node:readline/promises';
import type { Terminal } from '../../base/context.js';
import { Failure } from '../../base/failure.js';

export function processTerminal(): Terminal {
  const { stdin: input, stderr: output } = process;
  return {
    show: (text) => void output.write(`${text}\n`),
    ask:
      input.isTTY && output.isTTY
        ? (question) => promptOnTerminal(createInterface({ input, output }), question)
        : undefined,
  };
}

/** Prompts for an answer, then closes the terminal. Throws Failure if interrupted. */
export async function promptOnTerminal(terminal: Interface, question: string): Promise<string> {
  const interrupted = new Failure({ exit: 'interrupted', what: 'interrupted' });
  // A disconnected terminal only emits `close`, which would leave the prompt pending forever.
  const closed = new Promise<never>((_, reject) => terminal.once('close', () => reject(interrupted)));
  closed.catch(() => {});
  try {
    return await Promise.race([terminal.question(question), closed]);
  } catch (error) {
    // Ctrl-C and Ctrl-D also reject the prompt. Which rejection comes first depends on the Node version.
    if ((error as Error).name === 'AbortError') throw interrupted;
    throw error;
  } finally {
    terminal.close();
  }
}
