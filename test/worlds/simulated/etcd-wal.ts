/**
 * Encodes one WAL segment for a simulated disk, with the parts that production code reads: the IDs, the hard state and
 * the newest entry. A segment is a sequence of frames, each an 8-byte length followed by a protobuf record of type,
 * checksum and data. Checksums are CRC-32C, chained over the data of all records.
 */
import { type EtcdDisk, lastLogEntry } from './etcd-disk.js';

export const walRecordType = { metadata: 1, entry: 2, state: 3, crc: 4, snapshot: 5 };

/** The frames written to a segment so far, and the running checksum of their data. */
export interface WrittenWal {
  readonly frames: Uint8Array;
  readonly crc: number;
  /** The state that the last frames encode. */
  readonly state: string;
}

/**
 * Returns a segment that ends with the disk's newest entry and hard state, followed by zeros as in a preallocated file.
 * Like a real WAL it is append-only, so bytes that were already read never move.
 */
export function encodeWal(disk: EtcdDisk): Uint8Array {
  const last = lastLogEntry(disk);
  const { term, vote, commit } = disk.hardState;
  const state = `${last.index} ${last.term} ${term} ${vote} ${commit}`;
  if (disk.written?.state !== state) {
    const { frames, crc } = disk.written ?? headOf(disk);
    const added = new WalFrames(crc);
    if (last.index > 0)
      added.add(
        walRecordType.entry,
        encodeProtobuf([1, 0n], [2, BigInt(last.term)], [3, BigInt(last.index)]),
      );
    if (term > 0) {
      const candidate = BigInt(vote === undefined ? 0 : `0x${vote}`);
      added.add(walRecordType.state, encodeProtobuf([1, BigInt(term)], [2, candidate], [3, BigInt(commit)]));
    }
    disk.written = { frames: Buffer.concat([frames, ...added.frames]), crc: added.crc, state };
  }
  return Buffer.concat([disk.written.frames, new Uint8Array(preallocatedBytes)]);
}

function headOf({ memberId, clusterId }: EtcdDisk): Omit<WrittenWal, 'state'> {
  const head = new WalFrames(0);
  head.add(walRecordType.crc, undefined);
  head.add(
    walRecordType.metadata,
    encodeProtobuf([1, BigInt(`0x${memberId}`)], [2, BigInt(`0x${clusterId}`)]),
  );
  head.add(walRecordType.snapshot, encodeProtobuf([1, 0n], [2, 0n]));
  return { frames: Buffer.concat(head.frames), crc: head.crc };
}

export class WalFrames {
  readonly frames: Uint8Array[] = [];

  constructor(public crc: number) {}

  add(type: number, data: Uint8Array | undefined): void {
    if (data !== undefined) this.crc = crc32c(data, this.crc);
    this.frames.push(framed(record(type, this.crc, data)));
  }
}

/** A token amount of preallocated zeros. */
const preallocatedBytes = 512;

function record(type: number, crc: number, data: Uint8Array | undefined): Uint8Array {
  const head = encodeProtobuf([1, BigInt(type)], [2, BigInt(crc)]);
  return data === undefined ? head : Buffer.concat([head, encodeProtobuf([3, data])]);
}

/** Records are padded to a multiple of eight bytes. The top byte of the length holds the padding size. */
function framed(bytes: Uint8Array): Uint8Array {
  const padding = (8 - (bytes.length % 8)) % 8;
  const frame = Buffer.alloc(8 + bytes.length + padding);
  frame.writeBigUInt64LE(BigInt(bytes.length) | (padding === 0 ? 0n : BigInt(0x80 | padding) << 56n));
  frame.set(bytes, 8);
  return frame;
}

/** A protobuf message of varints and byte strings. */
export function encodeProtobuf(
  ...fields: readonly (readonly [number: number, value: bigint | Uint8Array])[]
): Uint8Array {
  return Buffer.concat(
    fields.flatMap(([number, value]) =>
      typeof value === 'bigint'
        ? [varint(BigInt(number << 3)), varint(value)]
        : [varint(BigInt((number << 3) | 2)), varint(BigInt(value.length)), value],
    ),
  );
}

function varint(value: bigint): Uint8Array {
  const bytes: number[] = [];
  let left = value;
  do {
    const low = Number(left & 0x7fn);
    left >>= 7n;
    bytes.push(left === 0n ? low : low | 0x80);
  } while (left !== 0n);
  return Uint8Array.from(bytes);
}

function crc32c(bytes: Uint8Array, seed: number): number {
  let crc = ~seed;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f6_3b78 : crc >>> 1;
  }
  return ~crc >>> 0;
}
