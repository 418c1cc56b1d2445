/**
 * Computes a running checksum of a WAL segment up to a given offset, in `sha1sum` format. Segments are append-only, so
 * each update reads only the new bytes.
 */
import { createHash, type Hash } from 'node:crypto';
import type { Files } from '../files/files.js';

const chunkBytes = 1024 * 1024;

export class WalChecksum {
  private path = '';
  private offset = 0;
  private hash: Hash = createHash('sha1');
  private readonly buffer = Buffer.allocUnsafe(chunkBytes);

  /** Adds bytes that the caller has read from `offset`, if they are the next ones. `upTo` then need not read them. */
  feed(path: string, offset: number, bytes: Uint8Array): void {
    this.path ||= path;
    if (path !== this.path || offset !== this.offset) return;
    this.hash.update(bytes);
    this.offset += bytes.length;
  }

  /** Returns the checksum of the bytes before `offset`. */
  async upTo(files: Files, path: string, offset: number): Promise<string> {
    if (path !== this.path || offset < this.offset) {
      this.path = path;
      this.offset = 0;
      this.hash = createHash('sha1');
    }
    while (this.offset < offset) {
      const bytes = await files.readRange(
        path,
        this.offset,
        Math.min(chunkBytes, offset - this.offset),
        this.buffer,
      );
      // Stop if the file ends before `offset`. The caller detects the truncation as a checksum mismatch.
      if (bytes.length === 0) break;
      this.hash.update(bytes);
      this.offset += bytes.length;
    }
    return this.hash.copy().digest('hex');
  }
}
