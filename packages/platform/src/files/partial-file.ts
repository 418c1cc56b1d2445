/**
 * Streams a large file to `NAME.part` and moves it into place only when it is complete and synced. Disk writes run in
 * the background while more data arrives, and memory use is bounded.
 */
import { constants } from 'node:fs';
import { type FileHandle, link, lstat, open, unlink } from 'node:fs/promises';
import { dirname } from 'node:path';
import { asFileError, FileError, missingAsUndefined } from './file-error.js';
import { syncDirectory } from './fsync.js';
import { gatedCall, gatedOpen } from './gate/file-gate.js';

/** Size of each disk write. Two buffers of this size are kept in memory. */
const blockBytes = 1024 * 1024;
/** A background sync starts each time this many bytes have been written, which keeps the final sync short. */
const syncEveryBytes = 32 * 1024 * 1024;

/**
 * A file that is being written under a temporary name. Methods must not be called concurrently. On failure, they reject
 * with a FileError.
 */
export class PartialFile {
  private block = Buffer.allocUnsafe(blockBytes);
  private spare = Buffer.allocUnsafe(blockBytes);
  private filled = 0;
  private written = 0;
  private writing: Promise<void> = Promise.resolve();
  private syncing: Promise<void> = Promise.resolve();
  private syncedTo = 0;
  private isSyncing = false;

  private constructor(
    /** Path of the temporary file. */
    readonly part: string,
    private readonly handle: FileHandle,
    private readonly onBlock: (bytes: Uint8Array) => void,
  ) {}

  /**
   * Creates the temporary file with mode 0600, replacing any file left by an earlier attempt. `onBlock` is called with
   * each block of data, in order. It must not keep a reference to the buffer, which is reused.
   */
  static begin(part: string, onBlock: (bytes: Uint8Array) => void = () => {}): Promise<PartialFile> {
    return asFileError('write', part, async () => {
      await gatedCall(part, () => unlink(part)).catch(missingAsUndefined);
      const flags = constants.O_RDWR | constants.O_CREAT | constants.O_EXCL | constants.O_NOFOLLOW;
      return new PartialFile(part, await gatedOpen(part, () => open(part, flags, 0o600)), onBlock);
    });
  }

  /** Like `begin`, but keeps the first `bytes` of an earlier attempt. `onBlock` gets only the new data. */
  static resume(part: string, bytes: number, onBlock: (bytes: Uint8Array) => void): Promise<PartialFile> {
    if (bytes === 0) return PartialFile.begin(part, onBlock);
    return asFileError('write', part, async () => {
      const handle = await gatedOpen(part, () => open(part, constants.O_RDWR | constants.O_NOFOLLOW));
      const file = new PartialFile(part, handle, onBlock);
      file.written = bytes;
      return file;
    });
  }

  /**
   * Appends `bytes` to the file. The data is copied, so the caller can reuse the buffer afterward. Applies backpressure
   * if the disk cannot keep up.
   */
  append(bytes: Uint8Array): Promise<void> {
    return asFileError('write', this.part, async () => {
      for (let from = 0; from < bytes.length;) {
        const some = bytes.subarray(from, from + blockBytes - this.filled);
        this.block.set(some, this.filled);
        this.filled += some.length;
        from += some.length;
        if (this.filled === blockBytes) await this.flush();
      }
    });
  }

  /** Flushes all buffered data to the temporary file and syncs it to disk. */
  sync(): Promise<void> {
    return asFileError('write', this.part, async () => {
      await this.flush();
      await this.writing;
      await this.syncing;
      await this.handle.sync();
    });
  }

  /** Closes the file and leaves it at its temporary path for the caller to move. Call `sync` first. */
  async close(): Promise<void> {
    await this.handle.close();
  }

  /** Moves the finished file to `path`, or fails with `EEXIST` if that path already exists. Call `sync` first. */
  publish(path: string): Promise<void> {
    return asFileError('create', path, async () => {
      if (!(await this.ownsPath()))
        throw new FileError('create', path, 'EBUSY', `another process is writing to ${this.part}`);
      // Use link instead of rename, because link never overwrites an existing destination.
      await link(this.part, path);
      await unlink(this.part);
      await syncDirectory(dirname(path));
      await this.handle.close();
    });
  }

  /** Removes the partial file. Never rejects. */
  async discard(): Promise<void> {
    await Promise.allSettled([this.writing, this.syncing]);
    if (await this.ownsPath().catch(() => false))
      await gatedCall(this.part, () => unlink(this.part)).catch(() => {});
    await this.handle.close().catch(() => {});
  }

  /** Whether the temporary path still refers to the file that we opened. False if another writer has replaced the file. */
  private async ownsPath(): Promise<boolean> {
    const [own, atPath] = await Promise.all([
      this.handle.stat(),
      gatedCall(this.part, () => lstat(this.part)),
    ]);
    return own.ino === atPath.ino && own.dev === atPath.dev;
  }

  /** Starts writing the current block and switches to the spare buffer. */
  private async flush(): Promise<void> {
    await this.writing;
    const bytes = this.block.subarray(0, this.filled);
    [this.block, this.spare] = [this.spare, this.block];
    this.filled = 0;
    this.writing = this.write(bytes, this.written);
    // Let the callback process the block while it is being written.
    this.onBlock(bytes);
    // Avoid an unhandled rejection. A write error is not lost: it is thrown the next time `this.writing` is awaited.
    this.writing.catch(() => {});
    this.written += bytes.length;
    // Start a background sync if one is due and none is running. It is awaited later, in `sync()`.
    if (this.isSyncing || this.written - this.syncedTo < syncEveryBytes) return;
    this.syncedTo = this.written;
    this.isSyncing = true;
    // Linux reports a write error only once, so after a failed sync the next one would succeed and hide the failure. To
    // preserve the error in `this.syncing`, leave `isSyncing` set on failure, which stops further background syncs.
    this.syncing = this.handle.datasync().then(() => {
      this.isSyncing = false;
    });
    this.syncing.catch(() => {});
  }

  private async write(bytes: Buffer, at: number): Promise<void> {
    for (let done = 0; done < bytes.length;)
      done += (await this.handle.write(bytes, done, bytes.length - done, at + done)).bytesWritten;
  }
}
