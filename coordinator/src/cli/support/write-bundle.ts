/** Writes a .tar.gz archive that only its owner can read. */
import { open, rm } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { pack } from 'tar-stream';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import type { BundledFile } from './collect.js';

/**
 * Writes the archive to `path`. Throws Failure if the file already exists or cannot be written, and never leaves a
 * partial file behind.
 */
export async function writeBundle(
  path: string,
  folder: string,
  files: readonly BundledFile[],
): Promise<void> {
  const handle = await open(path, 'wx', 0o600).catch((error: NodeJS.ErrnoException) => {
    const what = error.code === 'EEXIST' ? `${path} already exists` : `cannot write ${path} (${error.code})`;
    throw new Failure({ exit: 'refused', what, ...refusals.fileExists() }, { cause: error });
  });
  const archive = pack();
  for (const { path: name, text } of files) archive.entry({ name: `${folder}/${name}`, mode: 0o600 }, text);
  archive.finalize();
  try {
    await pipeline(archive, createGzip(), handle.createWriteStream());
  } catch (error) {
    await rm(path, { force: true });
    const { message } = error as Error;
    throw new Failure({ exit: 'failed', what: `cannot write ${path}: ${message}` }, { cause: error });
  }
}
