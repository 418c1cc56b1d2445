/** Lists a directory that another process may create, rename or remove concurrently. */
import { readdirSync } from 'node:fs';

/** Returns an empty list if the directory does not exist. */
export function listDirectory(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}
