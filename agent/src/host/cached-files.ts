/**
 * A read cache for files and directories that are polled every second but rarely change. Entries are revalidated with a
 * stat call, which costs about a tenth as much as a read.
 */
import { type Clock, FileError, type FileStatus, type Files, ignoreErrors } from '@etcd-agent/platform';

/**
 * A file is cached only once it has been unchanged for this long. Some file systems have one-second timestamp
 * resolution, so two writes in quick succession can get the same timestamp.
 */
const timestampPrecisionMs = 2_000;

export type ReadCache = Map<string, { readonly state: string; readonly value: unknown }>;

/**
 * Wraps `files` with a read cache. No size limit is needed, because the agent polls only a few paths and range reads
 * are not cached.
 */
export function withReadCache(files: Files, clock: Pick<Clock, 'now'>, known: ReadCache = new Map()): Files {
  async function kept<T>(how: string, path: string, read: () => Promise<T>): Promise<T> {
    const key = `${how} ${path}`;
    const status = await files.stat(path);
    if (status.kind === 'missing') throw new FileError('read', path, 'ENOENT', 'no such file or directory');
    const state = fileChangeTag(status, clock);
    const before = known.get(key);
    if (state !== undefined && before?.state === state) return before.value as T;
    const value = await read();
    if (state === undefined) known.delete(key);
    else known.set(key, { state, value });
    return value;
  }

  return {
    ...files,
    readText: (path, bytesMax) => kept(`text ${bytesMax}`, path, () => files.readText(path, bytesMax)),
    readHead: (path, bytes) => kept(`head ${bytes}`, path, () => files.readHead(path, bytes)),
    list: (directory) => kept('list', directory, () => files.list(directory)),
  };
}

/**
 * Wraps `files` so that `stat` is called only once for each path. Use the result for a single observation, during which
 * the agent changes none of the files.
 */
export function withSingleStat(files: Files): Files {
  const known = new Map<string, Promise<FileStatus>>();
  return {
    ...files,
    stat: (path) => known.getOrInsertComputed(path, () => files.stat(path)),
  };
}

/** Returns a tag that changes whenever the file does, or undefined if changes cannot be detected reliably. */
export function fileChangeTag(status: FileStatus, clock: Pick<Clock, 'now'>): string | undefined {
  if (!('changedMs' in status) || status.changedMs === undefined) return undefined;
  const { dev, ino, size, changedMs } = status;
  return clock.now().getTime() - changedMs > timestampPrecisionMs
    ? `${dev}:${ino} ${size} ${changedMs}`
    : undefined;
}

/**
 * Identifies the version of a data file, or returns '' if there is none. A copy can have the same size and modification
 * time, but not the same change time.
 */
export async function fileVersion(files: Pick<Files, 'stat'>, path: string): Promise<string> {
  const status = await files.stat(path).catch(ignoreErrors(FileError));
  return status?.kind === 'file' ? [status.dev, status.ino, status.size, status.changedMs].join() : '';
}
