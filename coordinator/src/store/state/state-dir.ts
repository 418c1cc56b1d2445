/**
 * File access for the coordinator's state directory. New directories have mode 0700, files have mode 0600, and every
 * write is atomic and durable. Other modules interpret the contents.
 */

import { join, resolve } from 'node:path';
import { FileError, type FileLock, LockedError } from '@etcd-agent/platform';
import * as z from 'zod';
import { applyCommand, suggestedTopologyFile, withPackageOption } from '../../base/advice/apply-commands.js';
import { importStateAdvice, noStateExportAdvice, refusalAdvice } from '../../base/advice/refusals.js';
import { shellQuote } from '../../base/advice/shell-quote.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { coordinatorExecutable } from '../../base/advice/user-shell.js';
import { Failure } from '../../base/failure.js';
import { localDisk } from '../../base/local-disk.js';
import { type AuditSpan, auditFile, readAuditFiles, rotateAuditFiles } from './audit-files.js';
import { DamagedStateFailure } from './damaged-file.js';
import { destructionFile, leftoverStateFiles, newestDestroyedState } from './leftovers.js';
import { readStateFile } from './read-state-file.js';
import {
  findOtherAccountState,
  noteStateOwner,
  type OtherAccountState,
  rootStateDir,
  userStateDir,
} from './state-owner.js';

const lostStateSteps = [
  'if you have lost the state directory of a running cluster, do not create a new one; on a node: coordinator state import /var/lib/etcd-agent/coordinator.state --recovery-file FILE',
  `without a recovery file, ${importStateAdvice}`,
  'if you have state backups in S3: coordinator --state NEWDIR state import s3:latest --recovery-file FILE --credentials-file FILE',
  noStateExportAdvice,
];

/** The directory holds no state: either `init` has not run yet, or the state was lost. */
export class MissingStateFailure extends Failure {
  /** The next steps for a caller that knows that the cluster exists. */
  readonly stepsIfLost: readonly string[] = lostStateSteps;

  constructor(path: string, other?: OtherAccountState) {
    const ifNew = `to create a cluster: ${withPackageOption(applyCommand(suggestedTopologyFile()))}\nor select an existing state directory with --state DIR (or COORDINATOR_STATE)`;
    const ifClusterLost = `if every host is lost too: ${withPackageOption(`${coordinator()} rebuild --recovery-file FILE --credentials-file FILE`)}`;
    super({
      exit: 'usage',
      what: `there is no coordinator state in ${path}`,
      ...(other ?? { next: [ifNew, ...lostStateSteps, ifClusterLost].join('\n') }),
    });
  }
}

async function explainDestroyedState(state: StateDir): Promise<OtherAccountState | undefined> {
  const names = await state.names();
  if (names.includes(destructionFile))
    return { cause: 'a destroy was interrupted', next: `${coordinator()} destroy` };
  const destroyed = newestDestroyedState(names);
  if (destroyed === undefined) return undefined;
  return {
    cause: 'its cluster was destroyed',
    next: [
      `to create a cluster: ${withPackageOption(applyCommand(suggestedTopologyFile()))}`,
      `to see where the old files are: ${coordinatorExecutable} --state ${shellQuote(state.file(destroyed))} destroy`,
    ].join('\n'),
  };
}

const secret = { mode: 0o600 } as const;

/** Returns the directory of a host's first cluster. */
export function defaultStateDir(environment: NodeJS.ProcessEnv = process.env): string {
  return process.getuid?.() === 0 ? rootStateDir : userStateDir(environment.XDG_STATE_HOME);
}

/** Returns the directory that has a state directory for each further cluster. */
export function furtherClustersDir(firstStateDir: string): string {
  return `${firstStateDir}-clusters`;
}

export function isDefaultStateDir(path: string): boolean {
  try {
    return path === defaultStateDir();
  } catch {
    // A user without a home directory has no default.
    return false;
  }
}

/** Returns undefined if the default state directory applies. */
export function explicitStateDir(
  flag: string | undefined,
  environment: NodeJS.ProcessEnv = process.env,
): string | undefined {
  const named = flag ?? environment.COORDINATOR_STATE;
  return named === undefined || named === '' ? undefined : resolve(named);
}

/** The files that a command's plan depends on. Saved snapshots are excluded because they do not affect any plan. */
const decidedFrom = { files: ['cluster.yaml', 'bootstrap.json'], directories: ['nodes', 'tokens'] } as const;

export interface StateLock extends FileLock {
  /**
   * Releases the state lock while prompting the operator, then reacquires it. Throws a Failure if another command now
   * holds the lock or has changed the state. In either case, the confirmed plan may be stale.
   */
  whilePrompting<T>(prompt: () => Promise<T>): Promise<T>;
}

const writableByOthers = 0o022;

/**
 * Creates a private directory. An existing one loses only the write access of other users, who could otherwise replace
 * the CAs, or a file that names a program to run.
 */
export async function makeProtectedDirectory(path: string): Promise<void> {
  const { files } = localDisk;
  await files.makeDirectory(path, { mode: 0o700 });
  const status = await files.stat(path);
  if (status.kind === 'directory' && (status.mode & writableByOthers) !== 0)
    await files.setAccess(path, { mode: status.mode & ~writableByOthers });
}

const lockedPaths = new Set<string>();

/** Whether this process has locked the directory. Commands lock it before they change anything but its logs. */
export function hasLockedStateDir(path: string): boolean {
  return lockedPaths.has(path);
}

export class StateDir {
  protected constructor(readonly path: string) {}

  /** Opens an existing state directory. Throws Failure if it does not exist. */
  static async open(path: string): Promise<StateDir> {
    const state = await StateDir.existing(path);
    // Complete any interrupted commit by briefly acquiring the lock. If another process holds the lock, that process
    // completes the commit instead.
    if (await localDisk.files.exists(state.file(commitFile)))
      await state
        .whileLocked('coordinator', async () => {})
        .catch((error: unknown) => {
          if (!(error instanceof Error && error.cause instanceof LockedError)) throw error;
        });
    return state;
  }

  /** Like `open`, but never takes the lock. Throws Failure while a commit is incomplete. */
  static async openWithoutLock(path: string): Promise<StateDir> {
    const state = await StateDir.existing(path);
    if (!(await localDisk.files.exists(state.file(commitFile)))) return state;
    throw new Failure({
      exit: 'failed',
      what: `a write to ${path} is incomplete`,
      cause: 'a command was interrupted while it was writing the state directory',
      next: `${coordinator()} status   # completes the write`,
    });
  }

  /** For a directory whose state is being moved aside, so that it may lack the topology. */
  static unchecked(path: string): StateDir {
    return new StateDir(path);
  }

  private static async existing(path: string): Promise<StateDir> {
    const state = new StateDir(path);
    const status = await localDisk.files.stat(state.file('cluster.yaml'));
    if (status.kind === 'denied') {
      throw new Failure({
        exit: 'failed',
        what: `cannot access ${path} (${status.code})`,
        next: 'run the command as the owner of the state directory; if that is root, use sudo',
      });
    }
    if (status.kind !== 'file') {
      throw new MissingStateFailure(
        path,
        (await explainDestroyedState(state)) ??
          (isDefaultStateDir(path) ? await findOtherAccountState() : undefined),
      );
    }
    noteStateOwner(path, status);
    return state;
  }

  /**
   * Creates and locks a state directory. The caller must release the lock. Files left by an interrupted `init` are
   * moved aside, which is safe because no node can enrol until `init` completes.
   *
   * Throws Failure without changing anything if the directory is already initialized, is being initialized by another
   * coordinator, or contains unrelated files.
   */
  static async create(path: string, purpose: string): Promise<{ state: StateDir; lock: StateLock }> {
    await leftoverStateFiles(path);
    await makeProtectedDirectory(path);
    const state = new StateDir(path);
    const lock = await state.lock(purpose);
    try {
      // Check again, because another process may have initialized the directory before we acquired the lock.
      const left = await leftoverStateFiles(path);
      if (left.length > 0) {
        const aside = `unfinished-${new Date().toISOString().replace(/[:.]/g, '')}`;
        await state.makeDirectory(aside);
        for (const name of left) await state.move([name], [aside, name]);
      }
      return { state, lock };
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  /** Returns a draft of the state directory, which buffers writes in memory until `commit` is called. */
  draft(): StateDraft {
    return new StateDraft(this);
  }

  file(...parts: string[]): string {
    return join(this.path, ...parts);
  }

  /** Acquires the exclusive state lock. If it is already held, throws a Failure that identifies the holder. */
  async lock(purpose: string): Promise<StateLock> {
    let lock = await this.acquire(purpose);
    // Ignore file errors (such as a full disk) when releasing the lock, so that they cannot mask an earlier error. The
    // lock is freed on exit anyway.
    const release = () =>
      lock.release().catch((error: unknown) => {
        if (!(error instanceof FileError)) throw error;
      });
    const whilePrompting = async <T>(prompt: () => Promise<T>) => {
      const before = await this.decidedFrom();
      await release();
      const answer = await prompt();
      // The operator declined, so the lock is no longer needed.
      if (answer === false) return answer;
      lock = await this.acquire(purpose);
      if ((await this.decidedFrom()) === before) return answer;
      throw new Failure({
        exit: 'refused',
        what: `another command has changed ${this.path} while this command was waiting for confirmation`,
        ...refusalAdvice.changedConcurrently(),
      });
    };
    return { release, whilePrompting };
  }

  async whileLocked<T>(purpose: string, change: (lock: StateLock) => Promise<T>): Promise<T> {
    const lock = await this.lock(purpose);
    try {
      return await change(lock);
    } finally {
      await lock.release();
    }
  }

  private async decidedFrom(): Promise<string> {
    const { files, directories } = decidedFrom;
    const inside = directories.map(async (each) => (await this.names(each)).map((name) => [each, name]));
    const all = [...files.map((name) => [name]), ...(await Promise.all(inside)).flat()];
    return JSON.stringify(await Promise.all(all.map(async (parts) => [parts, await this.text(...parts)])));
  }

  private async acquire(purpose: string): Promise<FileLock> {
    try {
      const lock = await localDisk.acquireLock(this.file('lock'), purpose);
      lockedPaths.add(this.path);
      await completeCommit(this);
      return lock;
    } catch (error) {
      if (!(error instanceof LockedError)) throw error;
      throw new Failure(
        {
          exit: 'refused',
          what: `another coordinator (process ${error.holderPid}: ${error.purpose}) is changing ${this.path}`,
          next: 'wait for the other command to finish, then try again',
        },
        { cause: error },
      );
    }
  }

  async makeDirectory(...parts: string[]): Promise<void> {
    await localDisk.files.makeDirectory(this.file(...parts), { mode: 0o700 });
  }

  text(...parts: string[]): Promise<string | undefined> {
    return readStateFile(this.file(...parts));
  }

  async write(text: string, ...parts: string[]): Promise<void> {
    await localDisk.files.writeAtomic(this.file(...parts), text, secret);
  }

  async append(line: string, ...parts: string[]): Promise<void> {
    // A failed rotation must not block the command. The next line tries again.
    if (parts[0] === auditFile) await rotateAuditFiles(this.path).catch(() => {});
    await localDisk.files.appendDurable(this.file(...parts), line, secret);
  }

  auditText(span: AuditSpan): Promise<string> {
    return readAuditFiles(this.path, span);
  }

  async remove(...parts: string[]): Promise<void> {
    await localDisk.files.remove(this.file(...parts));
  }

  async move(from: readonly string[], to: readonly string[]): Promise<void> {
    await localDisk.files.move(this.file(...from), this.file(...to));
  }

  async names(...parts: string[]): Promise<readonly string[]> {
    const status = await localDisk.files.stat(this.file(...parts));
    return status.kind === 'directory' ? localDisk.files.list(this.file(...parts)) : [];
  }

  /** Reads and validates a JSON file. Throws Failure if the file is corrupt. */
  async json<T>(schema: z.ZodType<T>, ...parts: string[]): Promise<T | undefined> {
    const text = await this.text(...parts);
    if (text === undefined) return undefined;
    const parsed = schema.safeParse(parseJson(text));
    if (parsed.success) return parsed.data;
    const why = parseJson(text) === undefined ? 'it is not JSON' : 'it does not match the expected schema';
    throw new DamagedStateFailure(this.path, [{ path: parts.join('/'), why }]);
  }

  async writeJson(value: unknown, ...parts: string[]): Promise<void> {
    await this.write(`${JSON.stringify(value, null, 2)}\n`, ...parts);
  }
}

/**
 * A state directory that buffers edits in memory until `commit`. Only `text`, `json`, `write`, `writeJson` and `remove`
 * use the buffer. All other methods access the disk directly.
 */
export class StateDraft extends StateDir {
  private readonly edits = new Map<string, { before: string | undefined; after: string | undefined }>();

  constructor(private readonly base: StateDir) {
    super(base.path);
  }

  override async text(...parts: string[]): Promise<string | undefined> {
    const edit = this.edits.get(join(...parts));
    return edit === undefined ? this.base.text(...parts) : edit.after;
  }

  override write(text: string, ...parts: string[]): Promise<void> {
    return this.edit(join(...parts), text);
  }

  override remove(...parts: string[]): Promise<void> {
    return this.edit(join(...parts), undefined);
  }

  /**
   * Writes all buffered edits to disk. The commit is atomic, even in the event of a power failure. The caller must hold
   * the state lock. Throws Failure if any of the files was modified concurrently.
   */
  async commit(): Promise<void> {
    const edits = [...this.edits].filter(([, { before, after }]) => before !== after);
    for (const [path, { before }] of edits)
      if ((await this.base.text(path)) !== before)
        throw new Failure({
          exit: 'refused',
          what: `another command has changed ${this.file(path)}`,
          ...refusalAdvice.changedConcurrently(),
        });
    if (edits.length > 0) {
      await this.base.writeJson(
        edits.map(([path, { after }]) => ({ path, text: after })),
        commitFile,
      );
      await completeCommit(this.base);
    }
    this.edits.clear();
  }

  private async edit(path: string, after: string | undefined): Promise<void> {
    const { before } = this.edits.get(path) ?? { before: await this.base.text(path) };
    this.edits.set(path, { before, after });
  }
}

export const commitFile = 'commit.json';
const commitSchema = z.array(z.strictObject({ path: z.string(), text: z.string().optional() }));

async function completeCommit(state: StateDir): Promise<void> {
  const edits = await state.json(commitSchema, commitFile);
  if (edits === undefined) return;
  for (const { path, text } of edits)
    await (text === undefined ? state.remove(path) : state.write(text, path));
  await state.remove(commitFile);
}

/** Returns undefined if the text is not JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
