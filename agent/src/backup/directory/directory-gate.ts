/**
 * The agent's `FileGate`. It admits an access only after a recent probe of the directory has succeeded, and limits the
 * threads that a mount can block if it hangs after that probe.
 */
import {
  type Clock,
  DirectoryUnavailableError,
  type FileGate,
  isWithinDirectory,
} from '@etcd-agent/platform';
import { timers } from '@etcd-agent/protocol';
import { hungDirectory } from './inspect-directory.js';

/** Of Node's four threads, one is left for the running snapshot task's own system calls, and one for healing. */
const threadsMax = 2;
/** A probe starts a process, so a series of calls shares one. */
const probeValidMs = 2_000;
/** A frozen file system answers probes and blocks only writes. Syncing a large file can take a minute. */
const callMsMax = 120_000;

type Failure = DirectoryUnavailableError;

interface Directory {
  readonly path: string;
  /** Aborted if a probe fails. */
  readonly accesses: Set<AbortController>;
  users: number;
  failure: Failure | undefined;
  probedMs: number;
  /** Resolves with the probe or at its deadline, but stays set until the probe has finished. */
  probing: Promise<void> | undefined;
}

export class DirectoryGate implements FileGate {
  private readonly directories = new Map<string, Directory>();
  /** The calls that occupy a thread. A call stays here after its caller has given up. */
  private readonly running = new Set<AbortSignal>();
  private readonly queued = new Set<() => void>();
  private readonly unclosed = new Map<() => Promise<void>, string>();

  /** @param inspect rejects with a DirectoryUnavailableError if the directory must not be used */
  constructor(
    private readonly clock: Clock,
    private readonly inspect: (directory: string) => Promise<void>,
  ) {}

  /** Covers a directory until the returned function is called. */
  add(path: string): () => void {
    const directory = this.directories.getOrInsert(path, {
      path,
      accesses: new Set(),
      users: 0,
      failure: undefined,
      probedMs: Number.NEGATIVE_INFINITY,
      probing: undefined,
    });
    directory.users += 1;
    return () => {
      directory.users -= 1;
      if (directory.users === 0) this.directories.delete(path);
    };
  }

  covers(path: string): boolean {
    return this.find(path) !== undefined;
  }

  /** Call this regularly. If the directory has failed, it interrupts the work there and rejects; otherwise it reopens it. */
  async refresh(path: string): Promise<void> {
    const directory = this.find(path);
    if (directory === undefined) return;
    await this.probe(directory);
    this.requireAvailable(directory);
    for (const [close, file] of [...this.unclosed]) {
      if (this.find(file) !== directory) continue;
      this.unclosed.delete(close);
      this.release(file, close).catch(() => {});
    }
  }

  async recheck(path: string): Promise<void> {
    // A running probe may have seen the previous state.
    await this.find(path)?.probing;
    await this.refresh(path);
  }

  call<T>(path: string, action: () => Promise<T>): Promise<T> {
    const directory = this.find(path);
    if (directory === undefined) return action();
    return this.admit(directory, (access) => {
      const cancel = this.after(callMsMax, () => access.abort(hungDirectory(directory.path)));
      access.signal.addEventListener('abort', cancel);
      return this.useThread(access.signal, action).finally(cancel);
    });
  }

  supervise<T>(path: string, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const directory = this.find(path);
    if (directory === undefined) return work(new AbortController().signal);
    return this.admit(directory, ({ signal }) => work(signal));
  }

  async release(path: string, close: () => Promise<void>): Promise<void> {
    try {
      await this.call(path, close);
    } catch (error) {
      if (error instanceof DirectoryUnavailableError) this.unclosed.set(close, path);
      throw error;
    }
  }

  /** Returns the innermost directory that contains `path`. */
  private find(path: string): Directory | undefined {
    let found: Directory | undefined;
    for (const directory of this.directories.values()) {
      const isDeeper = directory.path.length > (found?.path.length ?? 0);
      if (isDeeper && isWithinDirectory(path, directory.path)) found = directory;
    }
    return found;
  }

  private async admit<T>(directory: Directory, work: (access: AbortController) => Promise<T>): Promise<T> {
    const isOutdated = this.clock.monotonicMs() - directory.probedMs >= probeValidMs;
    if (directory.failure === undefined && isOutdated) await this.probe(directory);
    this.requireAvailable(directory);
    const access = new AbortController();
    directory.accesses.add(access);
    return new Promise<T>((resolve, reject) => {
      access.signal.addEventListener('abort', () => reject(access.signal.reason));
      work(access).then(resolve, reject);
    }).finally(() => directory.accesses.delete(access));
  }

  private requireAvailable(directory: Directory): void {
    if (directory.failure !== undefined) throw directory.failure;
    if ([...this.running].filter(({ aborted }) => aborted).length >= threadsMax)
      throw new DirectoryUnavailableError(
        directory.path,
        'earlier requests to a hung or frozen file system have not returned',
        'thaw or reconnect that file system, or if it was replaced: systemctl restart etcd-agent',
      );
  }

  /** An action that is aborted in the queue never runs. */
  private async useThread<T>(signal: AbortSignal, action: () => Promise<T>): Promise<T> {
    await new Promise<void>((resolve) => {
      const start = () => {
        this.queued.delete(start);
        this.running.add(signal);
        resolve();
      };
      signal.addEventListener('abort', () => this.queued.delete(start));
      if (this.running.size < threadsMax) start();
      else this.queued.add(start);
    });
    try {
      return await action();
    } finally {
      this.running.delete(signal);
      const [startNext] = this.queued;
      startNext?.();
    }
  }

  private probe(directory: Directory): Promise<void> {
    directory.probing ??= new Promise((resolve) => {
      const conclude = (failure: Failure | undefined) => {
        directory.failure = failure;
        directory.probedMs = this.clock.monotonicMs();
        if (failure !== undefined) for (const access of directory.accesses) access.abort(failure);
        resolve();
      };
      const cancel = this.after(timers.directoryMsMax, () => conclude(hungDirectory(directory.path)));
      const finish = (failure: Failure | undefined) => {
        cancel();
        directory.probing = undefined;
        conclude(failure);
      };
      this.inspect(directory.path).then(() => finish(undefined), finish);
    });
    return directory.probing;
  }

  /** Returns a function that cancels the timer. */
  private after(ms: number, act: () => void): () => void {
    const timer = new AbortController();
    this.clock.sleep(ms, timer.signal).then(act, () => {});
    return () => timer.abort();
  }
}
