/**
 * An exclusive, file-based lock on a local resource (such as a state directory) or an operation (such as bootstrap).
 * The lock file records the holder's PID, so a lock left by a killed process is detected as stale and needs no manual
 * cleanup. For this to work, all processes that use the lock must share a PID namespace.
 *
 * A lock named `L` consists of numbered files (`L.1`, `L.2` …), and only the highest-numbered file counts. To acquire
 * the lock, a process writes a temporary file and hard-links it to the next numbered name. Only one process can create
 * that link. The process then checks that its number is still the highest.
 *
 * The highest-numbered file is never removed. A process with a stale directory listing therefore cannot acquire the
 * lock: it either fails to create the link or finds a higher number afterward.
 */
import { randomBytes } from 'node:crypto';
import { link, open, readdir, readFile, rename, unlink } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { asFileError, errnoOf, FileError } from '../files/file-error.js';
import { isAlive } from '../files/temporary-file.js';
import { canIdentifyProcesses, isSameProcess, type ProcessIdentity, processIdentity } from './processes.js';

export interface FileLock {
  /**
   * Releases the lock. Idempotent. Throws a FileError and keeps the lock if the disk is full or read-only. The lock is
   * always released when the process exits.
   */
  release(): Promise<void>;
}

export interface NumberedLock extends FileLock {
  /** Increases by one each time that the lock is acquired. */
  readonly number: number;
}

/** Thrown if the lock is already held, either by this process or by another running process. */
export class LockedError extends Error {
  override readonly name = 'LockedError';

  constructor(
    readonly path: string,
    readonly holderPid: number,
    readonly since: Date,
    /** The holder's stated reason for taking the lock. */
    readonly purpose: string,
  ) {
    super(`${path} has been held by process ${holderPid} since ${since.toISOString()} (${purpose})`);
  }
}

/** Thrown if a lock file is corrupt, so that its holder is unknown. */
export class DamagedLockError extends FileError {
  constructor(path: string) {
    super('lock', path, 'EBADMSG', 'not a valid lock file; if its holder is not running, remove the file');
  }
}

export interface LockHolder {
  readonly pid: number;
  readonly since: Date;
  readonly purpose: string;
}

interface LockRecord {
  readonly holder: ProcessIdentity;
  readonly since: string;
  readonly purpose: string;
  readonly released: boolean;
}

/**
 * Maximum number of attempts to acquire a contended lock. The limit is not reached in practice: one of the competing
 * processes always wins, and the others then stop because the lock is held.
 */
const roundsMax = 100;
/** Marks a holder that is known only by its PID. */
const unknownBootId = 'unknown';

/**
 * Acquires the lock, or throws a LockedError immediately if it is already held. Throws a FileError if the parent
 * directory is missing or unusable, or if the lock file is corrupt (`EBADMSG`). A corrupt lock file must be removed
 * manually.
 */
export async function acquireLock(path: string, purpose: string): Promise<NumberedLock> {
  const lockRecord: LockRecord = {
    holder: await ownIdentity(),
    since: new Date().toISOString(),
    purpose,
    released: false,
  };
  const outcome = await asFileError('lock', path, () => take(path, lockRecord));
  if (outcome instanceof LockedError) {
    throw outcome;
  }
  return outcome;
}

/**
 * Returns the current lock holder, or undefined if the lock is free or its directory does not exist. This function only
 * reads, so it never prevents another process from acquiring the lock. Throws the same FileErrors as `acquireLock`.
 */
export async function lockHolder(path: string): Promise<LockHolder | undefined> {
  return asFileError('inspect', path, async () => {
    for (let round = 0; round < roundsMax; round += 1) {
      const highest = (await numbers(path).catch(noneIfMissing)).at(-1);
      if (highest === undefined) {
        return undefined;
      }
      const current = await readHolder(path, highest);
      if (current === 'moved') {
        continue;
      }
      return current === 'free'
        ? undefined
        : { pid: current.holderPid, since: current.since, purpose: current.purpose };
    }
    throw new FileError(
      'inspect',
      path,
      'EAGAIN',
      `the lock kept changing owners; gave up after ${roundsMax} attempts`,
    );
  });
}

async function take(path: string, lockRecord: LockRecord): Promise<NumberedLock | LockedError> {
  const complete = await writeTemporary(path, lockRecord);
  try {
    for (let round = 0; round < roundsMax; round += 1) {
      const highest = (await numbers(path)).at(-1) ?? 0;
      const current = highest === 0 ? 'free' : await readHolder(path, highest);
      if (current instanceof LockedError) {
        return current;
      }
      if (current === 'moved') {
        continue;
      }
      const ownNumber = highest + 1;
      if (!(await linkExclusively(complete, numberedPath(path, ownNumber)))) {
        continue;
      }
      const row = await numbers(path);
      if (row.at(-1) === ownNumber) {
        await Promise.all(row.slice(0, -1).map((number) => unlinkIfExists(numberedPath(path, number))));
        return lockOn(path, ownNumber, lockRecord);
      }
      await unlinkIfExists(numberedPath(path, ownNumber));
    }
    throw new FileError('lock', path, 'EAGAIN', `the lock was still contended after ${roundsMax} attempts`);
  } finally {
    await unlinkIfExists(complete);
  }
}

/** Reads one lock file. Returns `moved` if a higher-numbered file has replaced it. */
async function readHolder(path: string, number: number): Promise<'free' | 'moved' | LockedError> {
  const text = await readFile(numberedPath(path, number), 'utf8').catch((error: unknown) => {
    if (errnoOf(error) === 'ENOENT') {
      return undefined;
    }
    throw error;
  });
  if (text === undefined) {
    return 'moved';
  }
  const found = parse(numberedPath(path, number), text);
  if (!found.released && (await isHolderRunning(found.holder))) {
    return new LockedError(path, found.holder.pid, new Date(found.since), found.purpose);
  }
  return 'free';
}

function lockOn(path: string, number: number, lockRecord: LockRecord): NumberedLock {
  // Concurrent calls share one attempt. A failed attempt is discarded, so that the next call retries.
  let attempt: Promise<void> | undefined;
  return {
    number,
    release() {
      // Mark the lock file as released instead of deleting it. Deleting it would restart the numbering at 1, which
      // could race with another process that is acquiring the lock.
      attempt ??= asFileError('release', path, async () => {
        const marker = await writeTemporary(path, { ...lockRecord, released: true });
        await rename(marker, numberedPath(path, number));
      }).catch((error: unknown) => {
        attempt = undefined;
        throw error;
      });
      return attempt;
    },
  };
}

/** Writes the lock record to a temporary file and fsyncs it. Other processes ignore this file when they check the lock. */
async function writeTemporary(path: string, lockRecord: LockRecord): Promise<string> {
  const temporary = join(dirname(path), `.${basename(path)}.${randomBytes(8).toString('hex')}.lock-tmp`);
  const handle = await open(temporary, 'wx', 0o600);
  try {
    await handle.writeFile(`${JSON.stringify(lockRecord)}\n`);
    await handle.sync();
  } catch (error) {
    await unlink(temporary).catch(() => {});
    throw error;
  } finally {
    await handle.close();
  }
  return temporary;
}

async function linkExclusively(from: string, to: string): Promise<boolean> {
  try {
    await link(from, to);
    return true;
  } catch (error) {
    if (errnoOf(error) === 'EEXIST') {
      return false;
    }
    throw error;
  }
}

/** Sequence numbers of the existing lock files, in ascending order. */
async function numbers(path: string): Promise<readonly number[]> {
  const prefix = `${basename(path)}.`;
  return (await readdir(dirname(path)))
    .filter((name) => name.startsWith(prefix) && /^[1-9]\d*$/.test(name.slice(prefix.length)))
    .map((name) => Number(name.slice(prefix.length)))
    .sort((a, b) => a - b);
}

function noneIfMissing(error: unknown): readonly number[] {
  if (errnoOf(error) === 'ENOENT') {
    return [];
  }
  throw error;
}

function numberedPath(path: string, number: number): string {
  return `${path}.${number}`;
}

async function ownIdentity(): Promise<ProcessIdentity> {
  const self = canIdentifyProcesses() ? await processIdentity(process.pid) : undefined;
  return self?.kind === 'running'
    ? self.identity
    : { pid: process.pid, startTicks: 0, bootId: unknownBootId };
}

/** Without a start time to compare, a reused PID keeps the lock held, which is the safe error. */
async function isHolderRunning(holder: ProcessIdentity): Promise<boolean> {
  if (holder.bootId === unknownBootId || !canIdentifyProcesses()) return isAlive(holder.pid);
  return isSameProcess(holder);
}

function parse(path: string, text: string): LockRecord {
  try {
    const value = JSON.parse(text) as LockRecord;
    if (Number.isSafeInteger(value.holder.pid) && Number.isFinite(Date.parse(value.since))) {
      return value;
    }
  } catch {
    // Fall through to the "not a valid lock file" error below.
  }
  throw new DamagedLockError(path);
}

async function unlinkIfExists(path: string): Promise<void> {
  await unlink(path).catch((error: unknown) => {
    if (errnoOf(error) !== 'ENOENT') {
      throw error;
    }
  });
}
