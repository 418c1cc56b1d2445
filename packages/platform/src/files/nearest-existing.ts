/** Finds the directory to query for file system information about a path that may not exist yet. */
import { stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { missingAsUndefined } from './file-error.js';

/** Returns the path if it exists, otherwise its nearest existing ancestor. */
export async function nearestExisting(path: string): Promise<string> {
  const status = await stat(path).catch(missingAsUndefined);
  return status === undefined && dirname(path) !== path ? nearestExisting(dirname(path)) : path;
}
