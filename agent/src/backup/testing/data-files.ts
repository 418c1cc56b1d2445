/** Builds minimal files in etcd's formats. */
import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { emptyDatabase, encodeMessage } from '@etcd-agent/etcd';
import { walSegment } from '../../member/testing/wal-segment.js';

export const walFile = 'member/wal/0000000000000000-0000000000000000.wal';

export interface MemberIds {
  readonly clusterId: string;
  readonly memberId: string;
}

export function createFile(path: string, content: string | Uint8Array = ''): string {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
  return path;
}

/** Writes a WAL with one put for each key. The last of them is not committed. */
export function writeWal(dataDir: string, { clusterId, memberId }: MemberIds, keys: string[] = []): void {
  const entries = keys.map(putRequest);
  createFile(
    join(dataDir, walFile),
    walSegment({ clusterId, memberId, entries, term: 1n, commitsLate: true }),
  );
}

/** Encodes a raft request that sets the key to `value`. */
export function putRequest(key: string): Uint8Array {
  // The put is field 4 of the request, and the header is field 100.
  return encodeMessage(...Array(3), encodeMessage(key, 'value'), ...Array(95), encodeMessage(1n));
}

/** An empty database. Each `version` has another transaction ID. */
export function databaseBytes(version = 0): Buffer {
  const bytes = Buffer.from(emptyDatabase());
  bytes.writeBigUInt64LE(BigInt(100 + 2 * version), 64);
  let sum = 0xcbf29ce484222325n;
  for (const byte of bytes.subarray(16, 72)) sum = BigInt.asUintN(64, (sum ^ BigInt(byte)) * 0x100000001b3n);
  bytes.writeBigUInt64LE(sum, 72);
  return bytes;
}

export function snapshotBytes(version = 0): Buffer {
  const database = databaseBytes(version);
  return Buffer.concat([database, Buffer.from(sha256Of(database), 'hex')]);
}

export function sha256Of(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}
