/**
 * Checks whether another user can access a directory. The check runs as that user, so it takes group membership and
 * ACLs into account. The agent's systemd unit is not allowed to switch users, so under systemd the check runs in a
 * separate, transient unit.
 */
import { realpath } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { FileOwner } from '../files/files.js';
import { nearestExistingPath } from '../files/path-status.js';
import { type ProgramResult, runProgram } from '../process/run-program.js';

export interface TestedAccount {
  readonly name: string;
  readonly owner: FileOwner;
  readonly by: 'systemd' | 'process';
}

const tryMsMax = 15_000;
/**
 * Base exit code of the access check script. If the directory at index N is inaccessible, the script exits with
 * `firstCode + N`. Lower exit codes come from systemd-run.
 */
const firstCode = 100;
/**
 * Maximum number of directories to check. The limit exists because the script encodes a directory's index in its exit
 * code, which must be below 256.
 */
const directoriesMax = 100;
const script = `n=${firstCode}; for each; do cd -- "$each" || exit $n; n=$((n + 1)); done`;

/**
 * Walks each path down from `/` and returns the first existing directory that the user cannot enter. Returns undefined
 * if all are accessible or the check could not run.
 */
export async function firstForbiddenDirectory(
  account: TestedAccount,
  paths: readonly string[],
): Promise<string | undefined> {
  const present = await Promise.all(paths.map(async (path) => realpath(await nearestExistingPath(path))));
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
