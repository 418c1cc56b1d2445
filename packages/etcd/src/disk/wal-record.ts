/**
 * The record format of etcd's WAL, shared by the header and tail readers.
 *
 * A segment is a sequence of frames. Each frame is an 8-byte little-endian length followed by a protobuf record. The
 * top byte of the length encodes the padding. The record contains a type, a checksum and data.
 *
 * The checksum is a running CRC-32C of all record data so far. The first record of each segment carries it over from
 * the previous segment. Segments are preallocated, so a zero length marks the start of unwritten space.
 *
 * This module does no I/O and does not track file offsets.
 */
import { encodeMessage, MalformedDataError, ProtobufFieldReader } from '../protobuf.js';

/** The types of records that etcd writes. */
export const walRecordType = { metadata: 1, entry: 2, state: 3, crc: 4, snapshot: 5 } as const;

/** Size of the length field that precedes each record. */
export const frameHeadBytes = 8;

/**
 * Decodes the length field at offset `at`. Returns the record length and padding in bytes, or `unwritten` if the field
 * is zero.
 */
export function readFrameHead(
  bytes: Uint8Array,
  at: number,
): { readonly length: number; readonly padding: number } | 'unwritten' {
  const low = uint32At(bytes, at);
  const high = uint32At(bytes, at + 4);
  if (low === 0 && high === 0) return 'unwritten';
  // If the record is padded, the top byte has its high bit set and holds the padding length in its low three bits.
  const padding = high >>> 31 === 1 ? (high >>> 24) & 7 : 0;
  return { length: (high & 0x00ff_ffff) * 2 ** 32 + low, padding };
}

function uint32At(bytes: Uint8Array, at: number): number {
  return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
}

/** Encodes a record with etcd's length prefix and padding. `crc` is the running checksum including `data`. */
export function encodeWalFrame(type: number, data: Uint8Array, crc: number): Uint8Array {
  const record = encodeMessage(BigInt(type), BigInt(crc), data);
  const padding = (8 - (record.length % 8)) % 8;
  const frame = Buffer.alloc(frameHeadBytes + record.length + padding);
  frame.writeUInt32LE(record.length, 0);
  if (padding > 0) frame[7] = 0x80 | padding;
  frame.set(record, frameHeadBytes);
  return frame;
}

/** A WAL record. `data` is a view into the source buffer, not a copy. */
export interface WalRecord {
  readonly type: number;
  readonly crc: number;
  readonly data: Uint8Array;
}

/**
 * Decodes a record. `bytes` must exclude the length field and padding. Throws {@link MalformedDataError} if the record is
 * invalid.
 */
export function readWalRecord(bytes: Uint8Array): WalRecord {
  let type: number | bigint | undefined;
  let crc: number | bigint | undefined;
  let data: Uint8Array = noBytes;
  for (const fields = new ProtobufFieldReader(bytes); fields.next();) {
    if (fields.field === 1) type = fields.uint64();
    else if (fields.field === 2) crc = fields.uint64();
    else if (fields.field === 3) data = fields.bytes();
  }
  if (typeof type !== 'number' || typeof crc !== 'number' || crc > 0xffff_ffff) {
    throw new MalformedDataError('not an etcd WAL record');
  }
  return { type, crc, data };
}

const noBytes = new Uint8Array();
