/** Builds minimal files in etcd's formats. */
import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { emptyDatabase, encodeMessage } from '@etcd-agent/etcd';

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
  let crc = 0;
  const frame = (type: bigint, data: Uint8Array): Buffer => {
    crc = crc32c(data, crc);
    const record = encodeMessage(type, BigInt(crc), data);
    const padding = -record.length & 7;
    const head = Buffer.alloc(8);
    head.writeUInt32LE(record.length);
    if (padding > 0) head[7] = 0x80 | padding;
    return Buffer.concat([head, record, Buffer.alloc(padding)]);
  };
  const frames = [
    frame(4n, Buffer.of()),
    frame(1n, encodeMessage(BigInt(`0x${memberId}`), BigInt(`0x${clusterId}`))),
  ];
  for (const [at, key] of keys.entries()) {
    // The put is field 4 of the request, and the header is field 100.
    const put = encodeMessage(...Array(3), encodeMessage(key, 'value'), ...Array(95), encodeMessage(1n));
    frames.push(
      frame(2n, encodeMessage(0n, 1n, BigInt(at + 1), put)),
      frame(3n, encodeMessage(1n, 0n, BigInt(at))),
    );
  }
  createFile(join(dataDir, walFile), Buffer.concat(frames));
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

function crc32c(data: Uint8Array, previous: number): number {
  let crc = ~previous;
  for (const byte of data) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  return ~crc >>> 0;
}
