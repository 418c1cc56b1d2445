/** Reads a file's modification time. It is for display only; no decision depends on it. */
import { stat } from 'node:fs/promises';
import { asFileError } from './file-error.js';

/** Rejects with a FileError. */
export function modifiedAt(path: string): Promise<Date> {
  return asFileError('access', path, async () => (await stat(path)).mtime);
}
