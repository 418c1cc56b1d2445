/** Locks between the labs of one checkout. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { acquireLock, type FileLock, LockedError } from '@etcd-agent/platform';
import { pollUntil } from './commands.js';
import { cacheDir } from './paths.js';

/** Shorter waits are not reported, because they are normal when two labs start at once. */
const reportAfterMs = 5_000;
/** Allows for the longest suite of another run, including building a root file system or packages. */
const lockWaitMsMax = 900_000;

/** Serializes the creation of resources that all slots share. */
export async function withBuildLock<T>(what: string, make: () => Promise<T>): Promise<T> {
  mkdirSync(cacheDir, { recursive: true });
  const lock = await waitForLock(join(cacheDir, `making-${what}`), 'building the host images');
  try {
    return await make();
  } finally {
    await lock.release();
  }
}

/** Only one lab at a time can use a slot's names. */
export async function waitForLock(lockFile: string, purpose: string): Promise<FileLock> {
  const startedMs = performance.now();
  let reported = false;
  return pollUntil('another run of the host tests finishes', lockWaitMsMax, async () => {
    try {
      return { value: await acquireLock(lockFile, purpose) };
    } catch (error) {
      if (!(error instanceof LockedError)) throw error;
      const isLong = performance.now() - startedMs > reportAfterMs;
      if (isLong && !reported) process.stderr.write(`hosts: waiting: ${error.message}\n`);
      reported ||= isLong;
      return { notYet: error.message };
    }
  });
}
