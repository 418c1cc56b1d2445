/**
 * Finds the nearest existing ancestor of a path, so that the underlying file system can be queried before the path is
 * created.
 */
import { stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { missingAsUndefined } from './file-error.js';

/** Returns the path if it exists, otherwise its nearest existing ancestor. */
export async function nearestExisting(path: string): Promise<string> {
  const status = await stat(path).catch(missingAsUndefined);
  return status === undefined && dirname(path) !== path ? nearestExisting(dirname(path)) : path;
}
