/** Checks the destination of a salvage, and moves the finished snapshot there. */

import { chmod, link, realpath } from 'node:fs/promises';
import { basename, dirname, join, resolve, sep } from 'node:path';
import { linuxFiles, syncDirectory } from '@etcd-agent/platform';
import { formatBytes } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { rerunCommand } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { statIfExists } from '../../../operations/backup/snapshots/stat-if-exists.js';
import type { InputDirectory } from './input-directories.js';

/** Returns the path without symlinks. */
export async function resolveOutput(
  file: string | undefined,
  inputs: readonly InputDirectory[],
): Promise<string> {
  if (file === undefined)
    throw new Failure({
      exit: 'usage',
      what: '--data-dir requires an output file',
      next: rerunCommand('salvaged.db'),
    });
  const parent = dirname(resolve(file));
  if ((await statIfExists(parent))?.isDirectory() !== true)
    throw new Failure({
      exit: 'usage',
      what: `no such directory: ${parent}`,
      ...refusalAdvice.noDirectory(),
    });
  const path = join(await realpath(parent), basename(resolve(file)));
  const root = inputs.flatMap(({ roots }) => roots).find((each) => path.startsWith(join(each, sep)));
  if (root !== undefined)
    throw new Failure({
      exit: 'refused',
      what: `the output ${path} is inside the input ${root}`,
      next: 'choose an output file outside the data directories, preferably on another disk',
    });
  await refuseExisting(path);
  return path;
}

export async function requireSpace(scratchDirectory: string, bytes: number): Promise<void> {
  const freeBytes = await linuxFiles.freeBytes(scratchDirectory);
  if (freeBytes < bytes)
    throw lackOfSpace(
      scratchDirectory,
      `the salvage needs at least ${formatBytes(bytes)}, but ${formatBytes(freeBytes)} is free`,
    );
}

export function lackOfSpace(scratchDirectory: string, cause: string): Failure {
  return new Failure({
    exit: 'failed',
    what: `not enough disk space in ${dirname(scratchDirectory)}`,
    cause,
    next: 'free up disk space there, or choose an output file on another file system',
  });
}

/** `result` must be synced, and on the same file system. */
export async function publishOutput(result: string, path: string): Promise<void> {
  await chmod(result, 0o600);
  // A link never replaces a file, but some file systems have no links.
  await link(result, path).catch(async () => {
    await refuseExisting(path);
    await linuxFiles.move(result, path);
  });
  await syncDirectory(dirname(path));
}

async function refuseExisting(path: string): Promise<void> {
  if (!(await linuxFiles.exists(path))) return;
  throw new Failure({
    exit: 'refused',
    what: `${path} already exists and was not overwritten`,
    ...refusalAdvice.fileExists(),
  });
}
