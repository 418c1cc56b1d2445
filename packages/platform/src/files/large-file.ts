/**
 * Operations on files that are too large to fit in memory: receiving a file in chunks, hashing it, and activating it by
 * switching a symlink. Other disk operations are in the Files port.
 */
import { createHash } from 'node:crypto';
import { constants, createReadStream } from 'node:fs';
import { open, readlink, rename, symlink, unlink } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { asFileError, errnoOf, missingAsUndefined } from './file-error.js';
import { syncDirectory } from './sync-directory.js';

/**
 * Appends `bytes` only if the file is exactly `offset` bytes long, and returns the resulting size. The data is durable
 * on return. The directory entry of a new file is not synced, because a lost file is simply sent again.
 */
export function appendAt(path: string, offset: number, bytes: Uint8Array): Promise<number> {
  return asFileError('write', path, async () => {
    const flags = constants.O_RDWR | constants.O_CREAT | constants.O_NOFOLLOW;
    const handle = await open(path, flags, 0o600);
    try {
      const { size } = await handle.stat();
      if (size !== offset) return size;
      try {
        for (let done = 0; done < bytes.length; ) {
          const { bytesWritten } = await handle.write(bytes, done, bytes.length - done, offset + done);
          done += bytesWritten;
        }
        await handle.datasync();
      } catch (error) {
        // Discard a partial write, for example on a full disk, so that it is not mistaken for a complete chunk.
        await handle.truncate(offset).catch(() => undefined);
        throw error;
      }
      return offset + bytes.length;
    } finally {
      await handle.close();
    }
  });
}

/** SHA-256 of a whole file, lower-case hex. */
export async function sha256OfFile(path: string): Promise<string> {
  const hash = createHash('sha256');
  await readChunks(path, (chunk) => hash.update(chunk));
  return hash.digest('hex');
}

/** Passes the file's contents to `take` in sequential chunks. */
export function readChunks(path: string, take: (chunk: Uint8Array) => void): Promise<void> {
  return asFileError('read', path, async () => {
    for await (const chunk of createReadStream(path, { highWaterMark: 256 * 1024 })) take(chunk as Buffer);
  });
}

/**
 * Atomically points the symlink `path` at `target`, replacing any previous symlink. Fails with `EEXIST` if `path`
 * exists and is not a symlink. Durable on return.
 */
export function switchLink(path: string, target: string): Promise<void> {
  return asFileError('link', path, async () => {
    // Make sure that `path` is not a regular file, which the rename below would overwrite. readlink fails with EINVAL
    // if the path is not a symlink.
    const before = await readlink(path).catch((error: unknown) => {
      if (errnoOf(error) !== 'EINVAL') return missingAsUndefined(error);
      throw Object.assign(new Error('the path exists and is not a symbolic link'), { code: 'EEXIST' });
    });
    if (before === target) return;
    const temporary = join(dirname(path), `.${basename(path)}.new`);
    // Remove any temporary symlink left by an interrupted run. This is safe because there is only one writer.
    await unlink(temporary).catch(missingAsUndefined);
    await symlink(target, temporary);
    try {
      await rename(temporary, path);
    } catch (error) {
      await unlink(temporary).catch(() => undefined);
      throw error;
    }
    await syncDirectory(dirname(path));
  });
}
