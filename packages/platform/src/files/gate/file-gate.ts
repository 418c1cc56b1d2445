/**
 * Routes this process's access to unreliable directories, such as an NFS mount, through one gate. A system call cannot
 * be canceled, so four calls to a hung mount would block Node's thread pool, and with it every other file operation.
 */
import type { FileHandle } from 'node:fs/promises';
import { asFileError, FileError } from '../file-error.js';
import type { Files } from '../files.js';
import { linuxFiles } from '../linux-files.js';
import { nearestExistingPath } from '../path-status.js';

/** `call` and `supervise` reject with a DirectoryUnavailableError instead of waiting for a directory that has failed. */
export interface FileGate {
  covers(path: string): boolean;
  /** Runs an action that uses one thread at a time, and that does not pass the gate again. */
  call<T>(path: string, action: () => Promise<T>): Promise<T>;
  /** Runs longer work, such as a child process. The signal is aborted if the directory fails. */
  supervise<T>(path: string, work: (signal: AbortSignal) => Promise<T>): Promise<T>;
  /** Probes the directory now, and rejects if it is unavailable. */
  recheck(path: string): Promise<void>;
  /** Like `call`, but postpones the action while the directory is unavailable. */
  release(path: string, close: () => Promise<void>): Promise<void>;
}

/** Says nothing about the files in the directory: they are neither missing nor damaged. */
export class DirectoryUnavailableError extends FileError {
  /** @param remedy the operator's next step on this host */
  constructor(
    directory: string,
    reason: string,
    readonly remedy: string,
  ) {
    super('use', directory, 'EAGAIN', reason);
  }
}

let gate: FileGate | undefined;

export function setFileGate(next: FileGate | undefined): void {
  gate = next;
}

export function isGated(path: string): boolean {
  return gate?.covers(path) === true;
}

/** See `FileGate.call`. */
export function gatedCall<T>(path: string, action: () => Promise<T>): Promise<T> {
  return gate?.covers(path) ? gate.call(path, action) : action();
}

/** See `FileGate.supervise`. */
export function gatedWork<T>(path: string, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  return gate?.covers(path) ? gate.supervise(path, work) : work(new AbortController().signal);
}

/** Returns a handle whose methods pass the gate. Only its asynchronous methods may be used. */
export async function gatedOpen(path: string, open: () => Promise<FileHandle>): Promise<FileHandle> {
  const current = gate;
  if (!current?.covers(path)) return open();
  // The garbage collector would close a forgotten handle synchronously, which blocks the event loop on a hung mount.
  const close = (handle: FileHandle) => current.release(path, () => handle.close());
  let opening: Promise<FileHandle> | undefined;
  try {
    const handle = await current.call(path, () => {
      opening = open();
      return opening;
    });
    return new Proxy(handle, {
      get(target, name) {
        if (name === 'close') return () => close(target);
        const member = Reflect.get(target, name);
        if (typeof member !== 'function') return member;
        return (...args: unknown[]) => gatedCall(path, () => member.apply(target, args));
      },
    });
  } catch (error) {
    opening?.then(close).catch(() => {});
    throw error;
  }
}

type PathMethods = Record<keyof Files, (path: string, ...rest: never[]) => Promise<unknown>>;

/** The `linuxFiles` that this package exports. */
export const gatedFiles: Files = {
  ...gateEachMethod(linuxFiles),
  async makeDirectory(path, options) {
    if (!isGated(path)) return linuxFiles.makeDirectory(path, options);
    // The mount can disappear at any time. If it did before this search, the probe notices; otherwise, `existing` is gone.
    const existing = await gatedCall(path, () =>
      asFileError('access', path, () => nearestExistingPath(path)),
    );
    if (existing !== path) await gate?.recheck(path);
    return gatedCall(path, () => linuxFiles.makeDirectory(path, { ...options, existing }));
  },
  move: (from, to) => gatedCall(isGated(to) ? to : from, () => linuxFiles.move(from, to)),
};

function gateEachMethod(files: PathMethods): Files {
  const methods = Object.entries(files).map(([name, method]) => [
    name,
    (path: string, ...rest: never[]) => gatedCall(path, () => method(path, ...rest)),
  ]);
  return Object.fromEntries(methods);
}
