/** What every command is given: the options that all have in common, and the terminal. */
import { createInterface, type Interface } from 'node:readline/promises';
import { isDeepStrictEqual } from 'node:util';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import type { StateLock } from '../../store/state/state-dir.js';
import { answerOn } from '../output/terminal.js';

/** True when a person can be asked: both ends of the conversation are a terminal. */
export function canAsk(): boolean {
  return process.stdin.isTTY === true && process.stderr.isTTY === true;
}

/**
 * Asks on stderr; only `y` or `yes` means yes. Throws Failure: usage where nobody can be asked, interrupted at Ctrl-C or
 * Ctrl-D. A `lock` is free for others meanwhile (StateLock).
 */
export async function ask(question: string, lock?: StateLock): Promise<boolean> {
  if (!canAsk()) {
    throw new Failure({
      exit: 'usage',
      what: 'this needs a confirmation, and there is no terminal to ask on',
      ...refusals.needsYes(),
    });
  }
  const answer = () => askOn(createInterface({ input: process.stdin, output: process.stderr }), question);
  return lock === undefined ? answer() : lock.whileAsking(answer);
}

/** Returns where `yes` was said, on the command line or now. Throws Failure otherwise, as `ask` does. */
export async function agree(question: string, yes: boolean): Promise<void> {
  if (!yes && !(await ask(question)))
    throw new Failure({ exit: 'failed', what: 'nothing was changed', ...refusals.declined() });
}

/** Asks on any terminal, which is closed afterwards. */
export async function askOn(terminal: Interface, question: string): Promise<boolean> {
  return /^y(es)?$/i.test((await answerOn(terminal, `${question} [y/N] `)).trim());
}

/** What a person has agreed to is compared with what would be done now. Throws Failure where it is something else. */
export function refuseChanged(agreed: unknown, now: unknown): void {
  if (isDeepStrictEqual(agreed, now)) return;
  throw new Failure({
    exit: 'refused',
    what: 'what would be done is not what was asked about any more; nothing was changed',
    ...refusals.changedMeanwhile(),
  });
}
