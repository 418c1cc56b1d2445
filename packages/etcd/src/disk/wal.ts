/**
 * Reads the member ID and cluster ID from a WAL segment header, to determine which member a data directory belongs to.
 *
 * A segment's first record holds the previous segment's checksum, and its second record holds the IDs. Checksums are
 * verified to detect a torn or altered header. wal-tail.ts reads the remaining records.
 */

import type { ClusterId, MemberId } from '../ids.js';
import { clusterIdFromUint64, memberIdFromUint64 } from '../ids.js';
import { MalformedDataError, ProtobufFieldReader } from '../protobuf.js';
import { crc32c } from './crc32c.js';
import type { WalRecord } from './wal-record.js';
import { frameHeadBytes, readFrameHead, readWalRecord, walRecordType } from './wal-record.js';

/** The result of parsing a WAL segment header. */
export type WalMetadata =
  | { readonly kind: 'ok'; readonly nodeId: MemberId; readonly clusterId: ClusterId }
  /** Nothing was written: the file is empty or contains only preallocated zeros. */
  | { readonly kind: 'empty' }
  | { readonly kind: 'corrupt'; readonly why: string };

/** The number of bytes to read from the start of a segment. The metadata is within the first 100 bytes. */
export const walHeadBytes = 4 * 1024;

/** Whether a file in `member/wal` is a segment, as opposed to a lock, temporary or `.broken` file. */
export function isWalSegment(fileName: string): boolean {
  return /^[0-9a-f]{16}-[0-9a-f]{16}\.wal$/.test(fileName);
}

/**
 * Returns the segments needed to read every entry after `index`, or an empty list if the WAL does not go back that far.
 * `segments` lists the file names in ascending order. Each name ends with the index of the segment's first entry.
 */
export function walSegmentsFrom(segments: readonly string[], index: string): readonly string[] {
  const first = segments.findLastIndex((name) => BigInt(`0x${name.slice(17, 33)}`) <= BigInt(index) + 1n);
  return first < 0 ? [] : segments.slice(first);
}

/** Reads the member ID and cluster ID from a WAL segment. Only the first {@link walHeadBytes} bytes are needed. */
export function readWalMetadata(head: Uint8Array): WalMetadata {
  if (head.every((byte) => byte === 0)) return { kind: 'empty' };
  try {
    return readHead(head);
  } catch (error) {
    if (!(error instanceof MalformedDataError)) throw error;
    return { kind: 'corrupt', why: error.message };
  }
}

function readHead(head: Uint8Array): WalMetadata {
  const first = recordAt(head, 0);
  if (first.type !== walRecordType.crc)
    throw new MalformedDataError(`the first record has type ${first.type}, expected a checksum`);
  const second = recordAt(head, first.next);
  if (second.type !== walRecordType.metadata) {
    throw new MalformedDataError(`the second record has type ${second.type}, expected metadata`);
  }
  if (crc32c(second.data, first.crc) !== second.crc)
    throw new MalformedDataError('metadata checksum mismatch');
  return idsOf(second.data);
}

function idsOf(metadata: Uint8Array): WalMetadata {
  let node: number | bigint | undefined;
  let cluster: number | bigint | undefined;
  for (const fields = new ProtobufFieldReader(metadata); fields.next();) {
    if (fields.field === 1) node = fields.uint64();
    else if (fields.field === 2) cluster = fields.uint64();
  }
  if (node === undefined || cluster === undefined) {
    throw new MalformedDataError('the metadata lacks the member ID or cluster ID');
  }
  return {
    kind: 'ok',
    nodeId: memberIdFromUint64(BigInt(node)),
    clusterId: clusterIdFromUint64(BigInt(cluster)),
  };
}

/** Returns the record whose frame starts at `at`, and the offset of the next frame. */
function recordAt(head: Uint8Array, at: number): WalRecord & { readonly next: number } {
  if (at + frameHeadBytes > head.length) throw new MalformedDataError(`truncated at byte ${at}`);
  const frame = readFrameHead(head, at);
  if (frame === 'unwritten')
    throw new MalformedDataError(`found zeros at byte ${at} instead of the metadata`);
  const end = at + frameHeadBytes + frame.length;
  if (end + frame.padding > head.length)
    throw new MalformedDataError(`the record at byte ${at} is truncated`);
  return { ...readWalRecord(head.subarray(at + frameHeadBytes, end)), next: end + frame.padding };
}
