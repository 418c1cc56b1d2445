/** Reads a file that may not exist yet. */
import { FileError, type Files } from '@etcd-agent/platform';

/** Reads a text file. Returns undefined if the file does not exist, and throws on any other error. */
export async function readOptionalText(files: Files, path: string): Promise<string | undefined> {
  try {
    return await files.readText(path);
  } catch (error) {
    if (error instanceof FileError && error.missing) return undefined;
    throw error;
  }
}
