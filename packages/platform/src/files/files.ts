/**
 * The file system interface used by the agent and the coordinator, including each operation's durability guarantees. It
 * is implemented by linux-files.ts and by the simulated disk in tests. File formats (etcd.conf, certificates, WAL) are
 * handled elsewhere.
 */

/** A file owner's UID and GID. Use `lookupAccount` to look them up by user name. */
export interface FileOwner {
  readonly uid: number;
  readonly gid: number;
}

/**
 * The result of `stat`. If the path is a symlink, `link` is true and the other fields describe the target. The
 * distinction matters because a rename moves the symlink, not its target.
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
      /** Wall-clock time at which the file was created. Omitted or 0 if unknown. */
      readonly createdMs?: number;
      readonly link: boolean;
    }
  /** A symbolic link whose target does not exist. */
  | { readonly kind: 'danglingLink' }
  | { readonly kind: 'denied'; readonly code: string };

export interface WriteOptions {
  /** Permission bits to set. The umask is ignored. */
  readonly mode: number;
  /** Defaults to the current user. Setting a different owner requires root. */
  readonly owner?: FileOwner;
}

export interface DirectoryOptions extends WriteOptions {
  /** The path itself or one of its parents. If it has disappeared, as with its mount, it is not created again. */
  readonly existing?: string;
}

export interface AtomicWriteOptions extends WriteOptions {
  readonly volatile?: true;
  /**
   * A fixed name for the temporary file, which only one writer at a time may use. Without it, every write lists the
   * directory to find the temporary files of killed writers.
   */
  readonly temporaryName?: string;
}

/** Latency of a small write followed by fdatasync, in milliseconds. */
export interface FsyncLatency {
  readonly medianMs: number;
  readonly maxMs: number;
  /** Number of samples taken (at most 15). Each is one write followed by fdatasync. */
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
  /**
   * Reads up to `bytes` bytes starting at `offset`. Returns fewer bytes, possibly none, if it reaches the end of the
   * file.
   * @param reused a buffer of at least `bytes` bytes, which the result may share. Allocating one for each read would
   * trigger a full garbage collection every few megabytes.
   */
  readRange(path: string, offset: number, bytes: number, reused?: Uint8Array): Promise<Uint8Array>;
  /** Reads at most the last `bytes` bytes of the file as UTF-8, without splitting a multi-byte character. */
  readTail(path: string, bytes: number): Promise<string>;
  /** True if an entry of any type exists at the path. Throws if permission is denied. */
  exists(path: string): Promise<boolean>;
  stat(path: string): Promise<FileStatus>;
  /** Returns the target of a symlink, or undefined if the path is missing or is not a symlink. */
  readLink(path: string): Promise<string | undefined>;
  /** Creates or atomically replaces a symlink, and syncs the change to disk. Fails if the path is a directory. */
  writeLink(path: string, target: string): Promise<void>;
  /** Returns the sorted names of the directory's entries, excluding `.` and `..`. */
  list(directory: string): Promise<readonly string[]>;
  /**
   * Creates the directory with this mode and owner. An existing directory is left unchanged, because other programs
   * may use it. Missing parents are created with mode 0755. Syncs the changes to disk before returning.
   */
  makeDirectory(path: string, options: DirectoryOptions): Promise<{ readonly created: boolean }>;
  /**
   * Sets the mode and owner of an existing directory. If we may not have created it, list the change in
   * docs/concepts/ownership.md.
   */
  setAccess(directory: string, options: WriteOptions): Promise<void>;
  /**
   * Replaces the file atomically by renaming a temporary file: readers see either the old or the new content, even
   * after a crash. The mode and owner are set before any data is written. Syncs to disk before returning, unless
   * `volatile` is set. Use `volatile` for files that do not need to survive a reboot.
   */
  writeAtomic(path: string, data: string | Uint8Array, options: AtomicWriteOptions): Promise<void>;
  /**
   * Appends a line and syncs the file. `line` must not contain a newline. If a crash left the last line incomplete, a
   * newline is written first to keep the two lines separate. If the file does not exist, it is created with `mode`
   * (default 0600).
   */
  appendDurable(path: string, line: string, options?: { readonly mode?: number }): Promise<void>;
  /** Appends text without syncing, so a power cut can lose any part of it. A new file has mode 0600. */
  appendVolatile(path: string, text: string): Promise<void>;
  /**
   * Removes a file or symlink, but not a directory. Succeeds if the path does not exist. Syncs the removal to disk,
   * unless `volatile` is set.
   */
  remove(path: string, options?: { readonly volatile?: true }): Promise<void>;
  /**
   * Removes our entries in a tree (see ownership/own-paths.ts) without following symlinks, and syncs the removal to
   * disk. Other entries stay, and so do their directories. Succeeds if the path does not exist. Refuses a path that is
   * not ours (`EINVAL`), or that is or contains a mount point (`EBUSY`). An interrupted removal can be retried.
   */
  removeTree(path: string): Promise<void>;
  /** Removes the directory if it is empty. Does nothing to any other path, including a mount point. */
  removeIfEmpty(directory: string): Promise<void>;
  /**
   * Renames `from` to `to` and syncs both parent directories. Fails with `EXDEV` if the paths are on different file
   * systems, or with `EEXIST` if `to` exists. If a crash interrupts a file move, call this again to complete it.
   */
  move(from: string, to: string): Promise<void>;
  /** Returns the reason if an existing entry cannot be moved out of its directory. Changes nothing. */
  moveBlocker(path: string): Promise<string | undefined>;
  /**
   * Returns the disk space available to unprivileged users at `path`, in bytes. If the path does not exist, uses its
   * nearest existing ancestor.
   */
  freeBytes(path: string): Promise<number>;
  /** Like `freeBytes`, for inodes. Returns undefined if the file system has no limit, like Btrfs. */
  freeInodes(path: string): Promise<number | undefined>;
  /** Disk usage of a file or directory tree in bytes, without following symlinks. Returns 0 if the path does not exist. */
  usedBytes(path: string): Promise<number>;
  /**
   * Measures fsync latency with small writes to a temporary file in `directory`. If the directory does not exist, uses
   * its nearest existing ancestor. Stops after 15 writes or about 300 ms, then removes the file.
   */
  measureFsync(directory: string): Promise<FsyncLatency>;
}
