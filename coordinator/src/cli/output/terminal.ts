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
        ? (question) => answerOn(createInterface({ input, output }), question)
        : undefined,
  };
}

/** What is typed there after the question. Throws Failure: interrupted. The terminal is closed afterwards. */
export async function answerOn(terminal: Interface, question: string): Promise<string> {
  const interrupted = new Failure({ exit: 'interrupted', what: 'interrupted' });
  // A terminal that goes away only closes: the question would wait for ever.
  const closed = new Promise<never>((_, reject) => terminal.once('close', () => reject(interrupted)));
  closed.catch(() => {});
  try {
    return await Promise.race([terminal.question(question), closed]);
  } catch (error) {
    // Ctrl-C and Ctrl-D also reject the question; which of the two comes first is up to the version of Node.
    if ((error as Error).name === 'AbortError') throw interrupted;
    throw error;
  } finally {
    terminal.close();
  }
}
