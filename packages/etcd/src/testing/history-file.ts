/** Builds an etcd database in memory, and counts the reads of it. */
import type { ReadAt } from '../disk/bolt.js';
import { encodeMessage } from '../protobuf.js';
import { boltFile } from './bolt-writer.js';

/** A write without a value is a delete. The key is a latin1 string. */
export interface HistoryWrite {
  readonly key: string;
  readonly value?: string | Uint8Array | undefined;
  readonly isLeased?: boolean;
  readonly isCreation?: boolean;
}

export class HistoryFile {
  reads = 0;
  private readonly bytes: Buffer;

  /** Each write has its own revision, starting at 1. */
  constructor(writes: readonly HistoryWrite[], perPage = 100) {
    const bucket = new Map<string, Uint8Array>();
    const revision = Buffer.alloc(17);
    const creations = new Map<string, bigint>();
    for (const [at, { key, value, isLeased, isCreation }] of writes.entries()) {
      if (isCreation) creations.set(key, BigInt(at + 1));
      revision.writeUInt32BE(at + 1, 4);
      const lease = isLeased ? 7n : undefined;
      bucket.set(
        `${revision.toString('latin1')}${value === undefined ? 't' : ''}`,
        encodeMessage(
          Buffer.from(key, 'latin1'),
          creations.get(key),
          undefined,
          isCreation ? 1n : undefined,
          value,
          lease,
        ),
      );
    }
    const buckets = new Map([['key', bucket]]).set('meta', new Map());
    this.bytes = boltFile(buckets, { pageBytes: 4096, perPage, inlineMax: 4 });
  }

  readonly readAt: ReadAt = async (offset, length) => {
    this.reads += 1;
    return this.bytes.subarray(offset, offset + length);
  };
}
