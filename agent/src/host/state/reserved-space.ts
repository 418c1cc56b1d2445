/**
 * Reserves disk space with a placeholder file in the state directory. If the disk fills up, the agent deletes the
 * placeholder to make room for the lock file and repair journal. The placeholder is recreated the next time the agent
 * starts, space permitting.
 */
import { randomBytes } from 'node:crypto';
import { dirname } from 'node:path';
import { FileError, type Files } from '@etcd-agent/platform';

/**
 * Amount of disk space to reserve. This is about ten times the space needed for the lock file, the process supervisor's
 * state and the repair journal.
 */
const reserveBytes = 256 * 1024;
/** If free disk space is below this threshold, the agent releases its reserved space before attempting a write. */
const freeBytesMin = 4 * reserveBytes;

/**
 * Runs `write`. If the disk is full, releases the agent's reserved disk space and retries. In the result, `spent` is
 * true if the space was released.
 */
export async function withReservedSpace<T>(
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
  return { value: await retryWithoutReservedSpace(write, spend), spent };
}

/** Runs `write`. If the disk is full, calls `spend` to release the reserved disk space, then retries once. */
export async function retryWithoutReservedSpace<T>(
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

/** Reserves disk space by creating a placeholder file, unless one already exists. Returns false if the disk is full. */
export async function ensureReservedSpace(files: Files, path: string): Promise<boolean> {
  if (await files.exists(path)) return true;
  try {
    // Write random bytes, because zeros would take up no space on a compressed file system.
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
