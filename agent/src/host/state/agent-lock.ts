/** Lets only one agent use a state directory, because two agents would each start etcd. */
import {
  acquireLock,
  FileError,
  LockedError,
  type LockHolder,
  linuxFiles,
  lockHolder,
  type NumberedLock,
} from '@etcd-agent/platform';
import type { AgentPaths } from '../config.js';
import { withReservedSpace } from './reserved-space.js';

type LockPaths = Pick<AgentPaths, 'lock' | 'reserve' | 'runLock' | 'runReserve'>;

const purpose = 'etcd-agent run';
const unwritableCodes = ['ENOSPC', 'EDQUOT', 'EROFS'];

/**
 * Throws LockedError if another agent is running. If the state directory is full or read-only, the lock is in the run
 * directory instead, because etcd needs its agent after a boot. That lock has the number 0, and `spent` is then true.
 */
export async function lockAgent(
  paths: LockPaths,
  acquire = acquireLock,
): Promise<{ readonly lock: NumberedLock; readonly spent: boolean }> {
  const take = (path: string, reserve: string) =>
    withReservedSpace(linuxFiles, reserve, () => acquire(path, purpose));
  try {
    const { value: lock, spent } = await take(paths.lock, paths.reserve);
    await releaseIfLocked(lock, paths.runLock);
    return { lock, spent };
  } catch (error) {
    if (!(error instanceof FileError && unwritableCodes.includes(error.code))) throw error;
  }
  const { value: lock } = await take(paths.runLock, paths.runReserve);
  await releaseIfLocked(lock, paths.lock);
  return { lock: { ...lock, number: 0 }, spent: true };
}

/** Returns the running agent, or undefined if there is none. */
export async function runningAgent(paths: LockPaths): Promise<LockHolder | undefined> {
  return (await lockHolder(paths.lock)) ?? lockHolder(paths.runLock);
}

async function releaseIfLocked(own: NumberedLock, otherPath: string): Promise<void> {
  const holder = await lockHolder(otherPath);
  if (holder === undefined) return;
  await own.release();
  throw new LockedError(otherPath, holder.pid, holder.since, holder.purpose);
}
