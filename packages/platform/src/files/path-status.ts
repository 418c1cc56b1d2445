/** Queries about a path that the `Files` interface does not cover. */
import { stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { asFileError, missingAsUndefined } from './file-error.js';

/** Returns the file's modification time. Rejects with a FileError if the file cannot be accessed. */
export function modifiedAt(path: string): Promise<Date> {
  return asFileError('access', path, async () => (await stat(path)).mtime);
}

/**
 * Returns the path if it exists, otherwise its nearest existing ancestor, so that the underlying file system can be
 * queried before the path is created.
 */
export async function nearestExistingPath(path: string): Promise<string> {
  const status = await stat(path).catch(missingAsUndefined);
  return status === undefined && dirname(path) !== path ? nearestExistingPath(dirname(path)) : path;
}
