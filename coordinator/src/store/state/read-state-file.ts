import { FileError } from '@etcd-agent/platform';
import { localDisk } from '../../base/local-disk.js';

const smallBytesMax = 256 * 1024;

/**
 * Returns a file's text, or undefined if it is missing. Throws FileError otherwise. A command reads dozens of small
 * files, so they are read synchronously: five trips through the thread pool cost more than the read itself.
 */
export async function readStateFile(path: string): Promise<string | undefined> {
  try {
    const entry = localDisk.statSync(path, { throwIfNoEntry: false });
    if (entry === undefined) return undefined;
    if (entry.isFile() && entry.size <= smallBytesMax) return localDisk.readFileSync(path).toString();
  } catch {
    // `readText` reports the error.
  }
  try {
    return await localDisk.files.readText(path);
  } catch (error) {
    if (error instanceof FileError && error.missing) return undefined;
    throw error;
  }
}
