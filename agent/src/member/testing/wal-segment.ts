/** Encodes small WAL segments in etcd's format. */
import { encodeMessage } from '@etcd-agent/etcd';

export interface WalContents {
  readonly memberId: string;
  readonly clusterId: string;
  /** The data of the entries. */
  readonly entries?: readonly (string | Uint8Array)[];
  /** If set, each entry is followed by a state that commits the previous one. Otherwise, one final state commits all. */
  readonly commitsLate?: boolean;
  readonly firstIndex?: number;
  readonly term?: bigint;
}

const recordType = { metadata: 1n, entry: 2n, state: 3n, crc: 4n };

export function walSegment(contents: WalContents): Buffer {
  return walEncoder()(contents);
}

/** Returns a function that encodes consecutive segments. Each continues the checksum of the previous one. */
export function walEncoder(): (contents: WalContents) => Buffer {
  let crc = 0;
  const frame = (type: bigint, data?: Uint8Array) => {
    if (data !== undefined) crc = crc32c(data, crc);
    const record = encodeMessage(type, BigInt(crc), data);
    const padding = (8 - (record.length % 8)) % 8;
    const head = Buffer.alloc(8);
    head.writeUInt32LE(record.length);
    if (padding > 0) head[7] = 0x80 | padding;
    return Buffer.concat([head, record, Buffer.alloc(padding)]);
  };
  return ({ memberId, clusterId, entries = ['a', 'b', 'c'], firstIndex = 1, term = 2n, commitsLate }) => {
    const commit = (index: number) => frame(recordType.state, encodeMessage(term, 1n, BigInt(index)));
    const frames = [
      frame(recordType.crc),
      frame(recordType.metadata, encodeMessage(BigInt(`0x${memberId}`), BigInt(`0x${clusterId}`))),
    ];
    for (const [at, data] of entries.entries()) {
      frames.push(frame(recordType.entry, encodeMessage(0n, term, BigInt(firstIndex + at), data)));
      if (commitsLate) frames.push(commit(firstIndex + at - 1));
    }
    if (!commitsLate) frames.push(commit(firstIndex + entries.length - 1));
    return Buffer.concat(frames);
  };
}

function crc32c(bytes: Uint8Array, seed: number): number {
  let crc = ~seed;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  return ~crc >>> 0;
}
