/** Reads the diagnosis from the JSON output of `status`, `explain` or `check`. */
import type { Problem } from '@etcd-agent/protocol';
import { describeOutcome, type ProgramOutcome } from './programs.js';

export function problemsOf(outcome: ProgramOutcome): Problem[] {
  if (outcome.stdout === '') throw new Error(`no diagnosis was printed: ${describeOutcome(outcome)}`);
  return JSON.parse(outcome.stdout).problems;
}

/** Most test clusters have no recovery file, so `status` always has this note. */
export function withoutBackupNote(problems: readonly Problem[]): Problem[] {
  return problems.filter(({ id }) => id !== 'stateNotBackedUp');
}

export function findProblem(outcome: ProgramOutcome, id: string): Problem | undefined {
  return problemsOf(outcome).find((problem) => problem.id === id);
}
