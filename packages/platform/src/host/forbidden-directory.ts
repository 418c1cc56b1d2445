/**
 * Checks whether another user can access a directory. The check runs as that user, so groups and ACLs apply. Under
 * systemd it runs in a transient unit, because the agent's unit is not allowed to switch users.
 */
import { realpath } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Owner } from '../files/files.js';
import { nearestExisting } from '../files/nearest-existing.js';
import { type ProgramResult, runProgram } from './run-program.js';

export interface TestedAccount {
  readonly name: string;
  readonly owner: Owner;
  readonly by: 'systemd' | 'process';
}

const tryMsMax = 15_000;
/**
 * The check script exits with this code plus the index of the inaccessible directory. Lower exit codes come from
 * systemd-run.
 */
const firstCode = 100;
/** Maximum number of directories to check, so that the script's exit code stays below 256. */
const directoriesMax = 100;
const script = `n=${firstCode}; for each; do cd -- "$each" || exit $n; n=$((n + 1)); done`;

/**
 * Checks the existing directories in each path, from the root down, and returns the first one that the user cannot
 * enter. Returns undefined if all are accessible or the check could not run.
 */
export async function firstForbiddenDirectory(
  account: TestedAccount,
  paths: readonly string[],
): Promise<string | undefined> {
  const present = await Promise.all(paths.map(async (path) => realpath(await nearestExisting(path))));
  const directories = [...new Set(present.flatMap(fromRoot))].slice(0, directoriesMax);
  const result = await enterAll(account, directories);
  return result.kind === 'exited' ? directories[result.code - firstCode] : undefined;
}

function enterAll(
  { name, owner, by }: TestedAccount,
  directories: readonly string[],
): Promise<ProgramResult> {
  const words = ['-c', script, 'sh', ...directories];
  if (by === 'process') return runProgram('/bin/sh', words, { timeoutMs: tryMsMax, cwd: '/', owner });
  const unit = ['--quiet', '--wait', '--collect', '--no-ask-password', `--property=User=${name}`, '--'];
  return runProgram('systemd-run', [...unit, '/bin/sh', ...words], { timeoutMs: tryMsMax });
}

function fromRoot(path: string): string[] {
  return path === '/' ? ['/'] : [...fromRoot(dirname(path)), path];
}
