/** A temporary file without a directory entry. The kernel frees it when the process exits, even after SIGKILL. */
import { randomUUID } from 'node:crypto';
import { open, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { asFileError } from './file-error.js';

export interface UnnamedFile {
  /** A path under /proc through which this process can open the file until `close` is called. */
  readonly path: string;
  append(bytes: Uint8Array): Promise<void>;
  close(): Promise<void>;
}

/** Creates the file on the file system of `directory`. Rejects with a FileError, as does `append`. */
export function createUnnamedFile(directory: string): Promise<UnnamedFile> {
  return asFileError('write to', directory, async () => {
    const name = join(directory, `.unnamed-${randomUUID()}`);
    const handle = await open(name, 'ax+', 0o600);
    await unlink(name);
    return {
      path: `/proc/self/fd/${handle.fd}`,
      append: (bytes) => asFileError('write to', directory, () => handle.appendFile(bytes)),
      close: () => handle.close(),
    };
  });
}
