/**
 * Operations on files that are too large to fit in memory: writing a file in chunks, hashing it, and pointing a symlink
 * at it. See the `Files` interface for other disk operations.
 */

import { createHash } from 'node:crypto';
import { constants, readSync } from 'node:fs';
import { open, readlink, rename, symlink, unlink } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { allocatePage } from './buffers.js';
import { asFileError, errnoOf, missingAsUndefined } from './file-error.js';
import { syncDirectory } from './fsync.js';
import { gatedOpen, isGated } from './gate/file-gate.js';
import { openForReading } from './unnamed-file.js';

const blockMsMax = 20;

/**
 * Appends a chunk of an upload and syncs it to disk. Writes nothing unless the file is exactly `offset` bytes long.
 * Returns the file's resulting size in either case. The parent directory is not synced: if a new file is lost in a
 * crash, the sender simply uploads it again.
 * @param syncEveryBytes if set, only a chunk that reaches a multiple of it is synced, so the caller must sync the end
 */
export function appendAt(
  path: string,
  offset: number,
  bytes: Uint8Array,
  syncEveryBytes = 1,
): Promise<number> {
  return asFileError('write', path, async () => {
    const flags = constants.O_RDWR | constants.O_CREAT | constants.O_NOFOLLOW;
    const handle = await gatedOpen(path, () => open(path, flags, 0o600));
    try {
      const { size } = await handle.stat();
      if (size !== offset) return size;
      try {
        for (let done = 0; done < bytes.length;) {
          const { bytesWritten } = await handle.write(bytes, done, bytes.length - done, offset + done);
          done += bytesWritten;
        }
        if ((offset % syncEveryBytes) + bytes.length >= syncEveryBytes) await handle.datasync();
      } catch (error) {
        // Roll back a partial write (caused by a full disk, for example) so that it is not mistaken for a complete
        // chunk.
        await handle.truncate(offset).catch(() => undefined);
        throw error;
      }
      return offset + bytes.length;
    } finally {
      await handle.close();
    }
  });
}

export function syncFile(path: string): Promise<void> {
  return asFileError('write', path, async () => {
    const handle = await gatedOpen(path, () => open(path, 'r'));
    await handle.datasync().finally(() => handle.close());
  });
}

/**
 * Opens a file for many small reads. They are synchronous, because the thread pool would take longer than a read, but they
 * regularly yield to the event loop. A file behind the gate is read asynchronously, because its mount can hang.
 */
export async function withFileReader<T>(
  path: string,
  use: (readAt: (offset: number, length: number) => Promise<Uint8Array>) => Promise<T>,
): Promise<T> {
  const handle = await asFileError('read', path, () => openForReading(path));
  const mayHang = isGated(path);
  let yieldedMs = performance.now();
  return use(async (offset, length) => {
    if (performance.now() - yieldedMs > blockMsMax) {
      await setImmediate();
      yieldedMs = performance.now();
    }
    const buffer = allocatePage(length);
    if (mayHang) return buffer.subarray(0, (await handle.read(buffer, 0, length, offset)).bytesRead);
    return buffer.subarray(0, readSync(handle.fd, buffer, 0, length, offset));
  }).finally(() => handle.close());
}

/** Returns the file's SHA-256 checksum in lowercase hex. */
export async function sha256OfFile(path: string): Promise<string> {
  const hash = createHash('sha256');
  await readChunks(path, (chunk) => hash.update(chunk));
  return hash.digest('hex');
}

/**
 * Reads the file sequentially and calls `take` with each chunk. The chunk is overwritten after `take` returns.
 * @param pause is awaited after each chunk
 */
export function readChunks(
  path: string,
  take: (chunk: Uint8Array) => void,
  pause?: () => Promise<void>,
): Promise<void> {
  return asFileError('read', path, async () => {
    const buffer = Buffer.allocUnsafe(1024 * 1024);
    const handle = await openForReading(path);
    try {
      for (;;) {
        const { bytesRead } = await handle.read(buffer, 0, buffer.length, null);
        if (bytesRead === 0) return;
        take(buffer.subarray(0, bytesRead));
        await pause?.();
      }
    } finally {
      await handle.close();
    }
  });
}

/**
 * Atomically creates or replaces the symlink `path` so that it points to `target`, and syncs the change to disk. Fails
 * with `EEXIST` if `path` exists and is not a symlink.
 */
export function replaceSymlink(path: string, target: string): Promise<void> {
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
