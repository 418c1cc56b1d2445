/**
 * Temporary files without a directory entry. Only Linux can reopen such a file, through /proc, so its readers share one
 * descriptor instead. The functions that take a path here accept both named and unnamed files.
 */
import { randomUUID } from 'node:crypto';
import { createReadStream, fstatSync, type Stats, statSync } from 'node:fs';
import { type FileHandle, open, stat, unlink } from 'node:fs/promises';
import { resolve } from 'node:path';
import { Readable } from 'node:stream';
import { asFileError } from './file-error.js';
import { gatedOpen } from './gate/file-gate.js';

export interface UnnamedFile {
  /** Identifies the file to this module until `close` is called. It does not exist for `node:fs` or other processes. */
  readonly path: string;
  /** Writes always append, and reads must specify a position. */
  readonly fd: number;
  append(bytes: Uint8Array): Promise<void>;
  /** Readers that are still open keep the file's contents. */
  close(): Promise<void>;
}

export interface ReadableFile {
  /** Reads must specify a position, because the descriptor may be shared. */
  readonly fd: number;
  /** A `position` of null continues after the previous such read. */
  read(
    buffer: Buffer,
    offset: number,
    length: number,
    position: number | null,
  ): Promise<{ bytesRead: number }>;
  close(): Promise<void>;
}

interface SharedHandle {
  readonly handle: FileHandle;
  readonly users: Set<symbol>;
}

const streamChunkBytes = 64 * 1024;
const unnamedFiles = new Map<string, SharedHandle>();

/**
 * Creates a temporary file on the file system of `directory`. The kernel frees it when the process exits, even after
 * SIGKILL. Rejects with a FileError, as does `append`.
 */
export function createUnnamedFile(directory: string): Promise<UnnamedFile> {
  return asFileError('write to', directory, async () => {
    const path = resolve(directory, `.unnamed-${randomUUID()}`);
    const handle = await open(path, 'ax+', 0o600);
    await unlink(path);
    const shared: SharedHandle = { handle, users: new Set() };
    const release = retain(shared);
    unnamedFiles.set(path, shared);
    return {
      path,
      fd: handle.fd,
      append: (bytes) => asFileError('write to', directory, () => handle.appendFile(bytes)),
      close() {
        unnamedFiles.delete(path);
        return release();
      },
    };
  });
}

export async function openForReading(path: string): Promise<ReadableFile> {
  const shared = unnamedFiles.get(path);
  if (shared === undefined) return gatedOpen(path, () => open(path, 'r'));
  let cursor = 0;
  return {
    fd: shared.handle.fd,
    async read(buffer, offset, length, position) {
      const result = await shared.handle.read(buffer, offset, length, position ?? cursor);
      if (position === null) cursor += result.bytesRead;
      return result;
    },
    close: retain(shared),
  };
}

export function statFile(path: string): Promise<Stats> {
  return unnamedFiles.get(path)?.handle.stat() ?? stat(path);
}

export function statFileSync(path: string, options: { throwIfNoEntry: false }): Stats | undefined {
  const shared = unnamedFiles.get(path);
  return shared === undefined ? statSync(path, options) : fstatSync(shared.handle.fd);
}

/** `end` is the offset of the last byte to read. */
export function streamFile(path: string, options?: { end: number }): Readable {
  if (!unnamedFiles.has(path)) return createReadStream(path, options);
  return Readable.from(chunksOf(path, (options?.end ?? Number.POSITIVE_INFINITY) + 1), { objectMode: false });
}

async function* chunksOf(path: string, bytesMax: number): AsyncGenerator<Buffer> {
  const file = await openForReading(path);
  try {
    for (let offset = 0; offset < bytesMax;) {
      const buffer = Buffer.allocUnsafe(Math.min(streamChunkBytes, bytesMax - offset));
      const { bytesRead } = await file.read(buffer, 0, buffer.length, offset);
      if (bytesRead === 0) return;
      yield buffer.subarray(0, bytesRead);
      offset += bytesRead;
    }
  } finally {
    await file.close();
  }
}

/** Returns an idempotent function that releases the handle. The last user closes it. */
function retain({ handle, users }: SharedHandle): () => Promise<void> {
  const user = Symbol();
  users.add(user);
  return async () => {
    users.delete(user);
    if (users.size === 0) await handle.close();
  };
}
