/** Fingerprints a directory's content and metadata. Equal fingerprints mean that the directory was not modified. */
import { createHash } from 'node:crypto';
import { lstatSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Lists every file's content hash, mode, inode and modification time, by relative path. Returns `[]` if `dir` is
 * missing.
 */
export function fingerprintDirectory(dir: string, ignore: RegExp = /$^/): string[] {
  return visit(dir, '', ignore);
}

function visit(dir: string, below: string, ignore: RegExp): string[] {
  const path = join(dir, below);
  const status = lstatSync(path, { throwIfNoEntry: false });
  if (status === undefined || (below !== '' && ignore.test(below))) return [];
  const { mode, ino, mtimeMs } = status;
  const line = `${below || '.'} ${mode.toString(8)} inode ${ino} modified ${new Date(mtimeMs).toISOString()}`;
  if (status.isDirectory()) {
    const names = readdirSync(path).sort();
    return [line, ...names.flatMap((name) => visit(dir, below === '' ? name : `${below}/${name}`, ignore))];
  }
  const hash = status.isFile() ? createHash('sha256').update(readFileSync(path)).digest('hex') : 'no file';
  return [`${line} ${hash}`];
}
