/** Defines FileError, the only error that `Files` methods throw. It includes the operation, the path and the errno. */

/**
 * Thrown when a file operation fails. `code` is the errno name (`ENOENT`, `EACCES`, `ENOSPC` …), or `EFBIG` if a read
 * exceeds its size limit.
 */
export class FileError extends Error {
  override readonly name = 'FileError';

  constructor(
    readonly operation: string,
    readonly path: string,
    readonly code: string,
    detail: string,
    cause?: unknown,
  ) {
    super(`cannot ${operation} ${path}: ${detail}`, { cause });
  }

  /** True if the path does not exist. */
  get missing(): boolean {
    return this.code === 'ENOENT' || this.code === 'ENOTDIR';
  }

  /** True if the disk or the file system reported damage. */
  get damaged(): boolean {
    return this.code === 'EIO';
  }

  /** True if a retry may succeed without any change to the path or its permissions. */
  get retryable(): boolean {
    return ['ENOSPC', 'EDQUOT', 'EMFILE', 'ENFILE', 'EINTR', 'EAGAIN', 'EBUSY'].includes(this.code);
  }
}

/** Returns an error's errno name, such as `ENOENT`, or `UNKNOWN` if it has none. */
export function errnoOf(error: unknown): string {
  const code = (error as NodeJS.ErrnoException | undefined)?.code;
  return typeof code === 'string' ? code : 'UNKNOWN';
}

/** A `.catch` handler that returns undefined if the path does not exist and rethrows any other error. */
export function missingAsUndefined(error: unknown): undefined {
  if (isMissing(error)) return undefined;
  throw error;
}

export function isMissing(error: unknown): boolean {
  return ['ENOENT', 'ENOTDIR'].includes(errnoOf(error));
}

const pendingOperations = new Set<{ readonly path: string }>();

/** The path of the file operation that this process has been waiting for longest. */
export function oldestPendingPath(): string | undefined {
  const [oldest] = pendingOperations;
  return oldest?.path;
}

/** Runs `action` and wraps any error in a FileError for `operation` and `path`. */
export async function asFileError<T>(operation: string, path: string, action: () => Promise<T>): Promise<T> {
  const pending = { path };
  pendingOperations.add(pending);
  try {
    return await action();
  } catch (error) {
    if (error instanceof FileError) {
      throw error;
    }
    const detail = error instanceof Error ? error.message : String(error);
    throw new FileError(operation, path, errnoOf(error), detail, error);
  } finally {
    pendingOperations.delete(pending);
  }
}
