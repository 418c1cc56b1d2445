import { lstatSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Returns the files at or below `path` that contain one of the texts. Running agents rename and delete files during the
 * search, so a path that has disappeared is not an error.
 */
export function filesContaining(path: string, texts: readonly string[], excluded: RegExp): string[] {
  if (excluded.test(path)) return [];
  try {
    const status = lstatSync(path);
    if (status.isDirectory())
      return readdirSync(path).flatMap((name) => filesContaining(join(path, name), texts, excluded));
    if (!status.isFile()) return [];
    const content = readFileSync(path);
    return texts.some((text) => content.includes(text)) ? [path] : [];
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}
