/** Causes and next steps that several files of this folder share. */

import { shellQuote } from '../../base/advice/shell-quote.js';
import { coordinatorExecutable } from '../../base/advice/user-shell.js';
import type { Remedy } from '../../base/failure.js';

export function playgroundCommand(words: string, dir: string): string {
  return `${coordinatorExecutable} playground ${words} --dir ${shellQuote(dir)}`;
}

export function noPlaygroundAdvice(): Remedy {
  return { next: `${coordinatorExecutable} playground up, or select an existing playground with --dir` };
}

export function playgroundStoppedAdvice({ dir }: { readonly dir: string }): Remedy {
  return { next: playgroundCommand('up', dir) };
}
