/** Implements the Terminal interface using stdin and stderr. */
import { createInterface, type Interface } from 'node:readline/promises';
import { isatty } from 'node:tty';
import { escapeControlCharacters } from '@etcd-agent/protocol';
import type { Terminal } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { writeStderr } from './streams.js';

export function processTerminal(): Terminal {
  const output = process.stderr;
  return {
    show: (text) => writeStderr(`${text}\n`),
    prompt:
      isatty(0) && output.isTTY
        ? (question) => promptOnTerminal(createInterface({ input: process.stdin, output }), question)
        : undefined,
  };
}

/** Prompts the user, then closes the readline interface. Throws Failure if the prompt is interrupted. */
export async function promptOnTerminal(terminal: Interface, question: string): Promise<string> {
  const interrupted = new Failure({ exit: 'interrupted', what: 'interrupted' });
  // A disconnected terminal emits `close`, without which the prompt would hang forever, and an `error` for each attempt
  // to read from it or to reset it.
  const closed = new Promise<never>((_, reject) => {
    for (const event of ['close', 'error']) terminal.on(event, () => reject(interrupted));
  });
  closed.catch(() => {});
  try {
    return await Promise.race([terminal.question(escapeControlCharacters(question)), closed]);
  } catch (error) {
    // Depending on the Node version, Ctrl-C and Ctrl-D may reject the prompt with AbortError before `close` is emitted.
    // Treat that as an interruption too.
    if ((error as Error).name === 'AbortError') throw interrupted;
    throw error;
  } finally {
    terminal.close();
  }
}
