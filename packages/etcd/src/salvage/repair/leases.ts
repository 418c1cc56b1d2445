/** Moves the `lease` bucket, which can be from an earlier or a later transaction, to the start of the replay. */

import { encodeMessage } from '../../protobuf.js';
import type { Bucket } from './bucket-lists.js';
import type { LogEvidence } from './log-evidence.js';

/** For a lease whose TTL is lost. Its owner has time to reconnect, and an abandoned lock is soon released. */
export const assumedTtlSeconds = 300n;

export class Leases {
  private readonly revoked = new Set<bigint>();

  /** Changes `bucket` to its state after the entry `start`. */
  constructor(
    private readonly bucket: Bucket,
    log: LogEvidence,
    start: number,
  ) {
    const decided = new Set<bigint>();
    for (const { index, id, ttl } of log.leaseChanges) {
      if (index > start) {
        // The replay must find the lease, to delete its keys.
        if (!decided.has(id) && ttl === undefined) this.grant(id);
      } else if (ttl === undefined) {
        bucket.delete(keyOf(id));
        this.revoked.add(id);
      } else {
        this.grant(id, ttl);
        this.revoked.delete(id);
      }
      decided.add(id);
    }
  }

  has(id: bigint): boolean {
    return this.bucket.has(keyOf(id));
  }

  isRevoked(id: bigint): boolean {
    return this.revoked.has(id);
  }

  /** As in etcd, an existing lease is not changed. */
  grant(id: bigint, ttl = assumedTtlSeconds): void {
    if (!this.has(id)) this.bucket.set(keyOf(id), encodeMessage(id, ttl));
  }
}

function keyOf(id: bigint): string {
  const key = Buffer.alloc(8);
  key.writeBigUInt64BE(id);
  return key.toString('latin1');
}
