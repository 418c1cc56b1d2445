/**
 * The file system port: the disk operations that the agent and the coordinator need, with their durability guarantees.
 * It is implemented by linux-files.ts and by the simulated disk. File formats (etcd.conf, certificates, WAL) are
 * handled elsewhere.
 */

/** Numeric file owner. Use `lookupAccount` to resolve a user name. */
export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/**
 * The status of a path after following symlinks. `link` is true if the path itself is a symlink. Renaming such a path
 * moves the link, not its target.
 */
export type FileStatus =
  | { readonly kind: 'missing' }
  | {
      readonly kind: 'file' | 'directory' | 'other';
      /** Device and inode together identify a file. A rename requires both paths to have the same `dev`. */
      readonly dev: number;
      readonly ino: number;
      /** Permission bits only, e.g. 0o640. */
      readonly mode: number;
      readonly uid: number;
      readonly gid: number;
      /** Size in bytes. */
      readonly size: number;
      /** Wall-clock time of the last change to content, owner, mode or name (ctime). Omitted if unknown. */
      readonly changedMs?: number;
      readonly link: boolean;
    }
  /** A symbolic link whose target does not exist. */
  | { readonly kind: 'danglingLink' }
  | { readonly kind: 'denied'; readonly code: string };

export interface WriteOptions {
  /** Permission bits of the finished file; the umask does not apply. */
  readonly mode: number;
  /** Defaults to the current user. Setting a different owner requires root. */
  readonly owner?: Owner;
}

/** Latency of a small synced write, in milliseconds. */
export interface FsyncLatency {
  readonly medianMs: number;
  readonly maxMs: number;
  /** How many write+fdatasync pairs were measured, at most 15. */
  readonly rounds: number;
}

/** File system operations. Paths must be absolute, and every failure is reported as a FileError. */
export interface Files {
  /**
   * Reads a whole file as UTF-8. Fails with `EFBIG` if it is larger than `bytesMax` (default 16 MiB). If the file does
   * not exist, the error's `missing` property is true.
   */
  readText(path: string, bytesMax?: number): Promise<string>;
  /** Reads up to `bytes` bytes from the start of the file. */
  readHead(path: string, bytes: number): Promise<Uint8Array>;
  /** Reads up to `bytes` bytes from `offset`. The result is short or empty at the end of the file. */
  readRange(path: string, offset: number, bytes: number): Promise<Uint8Array>;
  /** Reads up to `bytes` bytes from the end of the file as UTF-8, without splitting a character. */
  readTail(path: string, bytes: number): Promise<string>;
  /** True if an entry of any type exists at the path. Throws if permission is denied. */
  exists(path: string): Promise<boolean>;
  stat(path: string): Promise<FileStatus>;
  /** Names in the directory, sorted, without `.` and `..`. */
  list(directory: string): Promise<readonly string[]>;
  /**
   * Ensures that the directory exists with this mode and owner, updating an existing one if necessary. Creates missing
   * parents with mode 0755. Durable on return.
   */
  makeDirectory(path: string, options: WriteOptions): Promise<{ readonly created: boolean }>;
  /**
   * Replaces the file atomically: readers see either the old or the new content, even after a crash. The temporary file
   * gets its final mode and owner before any data is written. Durable on return unless `volatile` is set. Use
   * `volatile` for files that do not need to survive a reboot.
   */
  writeAtomic(
    path: string,
    data: string | Uint8Array,
    options: WriteOptions & { readonly volatile?: true },
  ): Promise<void>;
  /**
   * Appends a line and syncs the file. `line` must not contain a newline. If a crash left the last line incomplete, a
   * newline is written first to keep the two lines separate. If the file does not exist, it is created with `mode`
   * (default 0600).
   */
  appendDurable(path: string, line: string, options?: { readonly mode?: number }): Promise<void>;
  /** Removes a file or symlink, but not a directory. Succeeds if the path does not exist. Durable on return. */
  remove(path: string): Promise<void>;
  /**
   * Recursively removes a directory or file without following symlinks. Fails before removing anything if the path has
   * fewer than two components (`EINVAL`), or if it is or contains a mount point (`EBUSY`). Succeeds if the path does
   * not exist. Durable on return. Call it again to finish an interrupted removal.
   */
  removeTree(path: string): Promise<void>;
  /**
   * Renames `from` to `to` and syncs both parent directories. Fails with `EXDEV` if the paths are on different file
   * systems, or with `EEXIST` if `to` exists. If a crash interrupts a file move, call this again to complete it.
   */
  move(from: string, to: string): Promise<void>;
  /** Bytes available to unprivileged users on the file system that contains the path or its nearest existing parent. */
  freeBytes(path: string): Promise<number>;
  /** Disk usage of a file or directory tree in bytes, without following symlinks. Returns 0 if the path does not exist. */
  usedBytes(path: string): Promise<number>;
  /**
   * Measures the latency of small synced writes in the directory, or in its nearest existing parent. Stops after 15
   * writes or about 300 ms, and removes its test file.
   */
  measureFsync(directory: string): Promise<FsyncLatency>;
}
