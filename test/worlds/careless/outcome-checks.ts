/** Checks that apply to every command, whatever its result. */
import type { DisturbedCommandResult } from './disturbances.js';

export function expectOrderlyExit({ outcome, effect }: DisturbedCommandResult): void {
  if (outcome.code === null && effect !== 'killed' && effect !== 'interrupted')
    throw new Error('the command did not finish');
  if (outcome.stderr.includes('COORDINATOR_DEBUG'))
    throw new Error('the command failed with an unhandled error');
}

export function claimsNoChange(
  args: readonly string[],
  { outcome, effect }: DisturbedCommandResult,
): boolean {
  return (
    args.includes('--dry-run') ||
    effect === 'declined' ||
    /nothing was changed/i.test(outcome.stdout + outcome.stderr)
  );
}

/** Compares two results of `ClusterInspector.configuration`, except for the lines of the owner `exempt`. */
export function configurationDifferences(
  before: string[],
  after: string[],
  exempt: string | undefined,
): string[] {
  const only = (lines: string[], others: string[]) =>
    lines.filter((line) => !others.includes(line) && line.split(' ')[0] !== exempt);
  return [
    ...only(before, after).map((line) => `- ${line}`),
    ...only(after, before).map((line) => `+ ${line}`),
  ];
}

export function expectUnchanged(changes: readonly string[]): void {
  if (changes.length > 0)
    throw new Error(`invariant 2: nothing should have changed, but:\n${changes.join('\n')}`);
}
