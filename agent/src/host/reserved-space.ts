/**
 * A file that reserves space in the state directory. If the disk fills up, the agent deletes the file to make room for
 * its lock file after a reboot, or for its journal during a repair. The reserve can be used only once. The agent
 * recreates it at startup if there is enough space.
 */
import { randomBytes } from 'node:crypto';
import { dirname } from 'node:path';
import { FileError, type Files } from '@etcd-agent/platform';

/**
 * Size of the reserve file. It is about ten times the space needed to write the lock, the supervisor state and a
 * journal.
 */
const reserveBytes = 256 * 1024;
/** If free space is below this threshold, the reserve is released before a write. */
const freeBytesMin = 4 * reserveBytes;

/** Runs `write`, releasing the reserve if the disk is full. `spent` is true if the reserve was released. */
export async function withReserve<T>(
  files: Files,
  path: string,
  write: () => Promise<T>,
): Promise<{ readonly value: T; readonly spent: boolean }> {
  let spent = false;
  const spend = async () => {
    spent = true;
    await files.remove(path);
  };
  if ((await files.freeBytes(dirname(path))) < freeBytesMin) await spend();
  // The write can still fail for lack of space, because the free space check does not account for quotas or inode
  // exhaustion.
  return { value: await retryWithoutReserve(write, spend), spent };
}

/** Runs `write`. If the disk is full, calls `spend` to release the reserve and retries once. */
export async function retryWithoutReserve<T>(
  write: () => Promise<T>,
  spend: () => Promise<void>,
): Promise<T> {
  try {
    return await write();
  } catch (error) {
    if (!isFull(error)) throw error;
    await spend();
    return write();
  }
}

/** Creates the reserve file if it is missing. Returns false if the disk is full. */
export async function ensureReserve(files: Files, path: string): Promise<boolean> {
  if (await files.exists(path)) return true;
  try {
    // Write random bytes, because a compressing file system would allocate no space for zeros.
    await files.writeAtomic(path, randomBytes(reserveBytes), { mode: 0o600 });
    return true;
  } catch (error) {
    if (isFull(error)) return false;
    throw error;
  }
}

function isFull(error: unknown): boolean {
  return error instanceof FileError && (error.code === 'ENOSPC' || error.code === 'EDQUOT');
}
