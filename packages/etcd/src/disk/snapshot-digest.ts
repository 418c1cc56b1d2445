/**
 * Verifies a snapshot's checksum incrementally as the caller supplies the bytes. A snapshot consists of the database
 * (always a multiple of 512 bytes) followed by a 32-byte SHA-256 checksum. If the total size is an exact multiple of
 * 512, the file has no checksum, as is the case with a plain copy of a member's `db` file.
 */
import { createHash } from 'node:crypto';

const checksumBytes = 32;
const blockBytes = 512;

/** The result of verifying a snapshot's checksum. `none` means that, judging by its size, the file has no checksum. */
export type SnapshotChecksumStatus = 'right' | 'wrong' | 'none';

export interface SnapshotDigestResult {
  readonly bytes: number;
  /** Lowercase hex digest of the whole file, including the trailing checksum. Used as the snapshot's identifier. */
  readonly sha256: string;
  readonly seal: SnapshotChecksumStatus;
}

export class SnapshotDigest {
  private readonly body = createHash('sha256');
  /** The last bytes received. They are not hashed yet, because they may be the trailing checksum. */
  private tail: Buffer = Buffer.alloc(0);
  private total = 0;

  update(chunk: Uint8Array): void {
    this.total += chunk.length;
    const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
    if (bytes.length >= checksumBytes) {
      this.body.update(this.tail).update(bytes.subarray(0, -checksumBytes));
      this.tail = Buffer.from(bytes.subarray(-checksumBytes));
      return;
    }
    const joined = Buffer.concat([this.tail, bytes]);
    const surplus = Math.max(joined.length - checksumBytes, 0);
    this.body.update(joined.subarray(0, surplus));
    this.tail = joined.subarray(surplus);
  }

  /** Returns the size, digest and checksum status of the snapshot. Call it once, after the last update. */
  sum(): SnapshotDigestResult {
    const whole = this.body.copy().update(this.tail);
    return { bytes: this.total, sha256: whole.digest('hex'), seal: this.checksumStatus() };
  }

  private checksumStatus(): SnapshotChecksumStatus {
    if (this.total > 0 && this.total % blockBytes === 0) return 'none';
    const hasChecksum = this.total > checksumBytes && this.total % blockBytes === checksumBytes;
    return hasChecksum && this.body.digest().equals(this.tail) ? 'right' : 'wrong';
  }
}
