/** Follows printed advice the way an operator does: by pasting it into a shell. */
import { describeOutcome, type ProgramOutcome, programPaths, runProgram } from './programs.js';

/** Runs the first `next:` command, with `more` appended. */
export function runSuggestedCommand(outcome: ProgramOutcome, ...more: string[]): Promise<ProgramOutcome> {
  const command = /^ *next: +(coordinator [^#\n]*)/m.exec(outcome.stderr)?.[1];
  if (command === undefined) throw new Error(`no command was advised: ${describeOutcome(outcome)}`);
  const script = `cd /; coordinator() { "$NODE" "$PROGRAM" "$@"; }; ${[command, ...more].join(' ')}`;
  return runProgram('sh', ['-c', script], {
    env: { NODE: process.execPath, PROGRAM: programPaths.coordinator },
  });
}
