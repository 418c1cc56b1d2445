/**
 * Finds values that contain a whole disk block of zeros. A lost write leaves such a block without breaking the tree, but
 * clients may also store zeros, so only another copy of the value or the log can show whether it is damaged.
 */

import { createHash } from 'node:crypto';
import type { BoltEntry, Page } from '../disk/bolt-page.js';
import { decodeLatin1 } from '../keys/key-text.js';
import { ProtobufMessage } from '../protobuf.js';
import { revisionOf } from './record-check.js';
import { blockBytes } from './tree-check.js';

export interface ZeroedRecord {
  readonly revision: number;
  /** In Latin-1. */
  readonly key: string;
  /** The SHA-256 of the key's value, in hex. */
  readonly digest: string;
  /** The record's key in the `key` bucket, in hex. */
  readonly storedKey: string;
}

export interface ZeroedRecords {
  readonly count: number;
  /** The first 10,000, in the order of their revisions. */
  readonly records: readonly ZeroedRecord[];
}

const recordsMax = 10_000;
const zeroBlock = Buffer.alloc(blockBytes);
/** Kubernetes ends every protobuf object with two empty fields, so its last byte is known to be zero. */
const kubernetesEnding = Buffer.of(0x1a, 0, 0x22, 0);

/** bbolt pads a page with zeros, so this includes a block that holds only the tail of the page's last value. */
export function hasZeroedBlock({ value, valueOffset }: BoltEntry, { bytes, offset }: Page): boolean {
  const start = valueOffset - offset;
  const end = start + value.length;
  for (let from = Math.ceil(start / blockBytes) * blockBytes; from < end; from += blockBytes) {
    if (bytes[from] !== 0) continue;
    if (isInLongRun(value, from - start)) return true;
    if (!zeroBlock.equals(bytes.subarray(from, from + blockBytes))) continue;
    return from < end - 1 || !kubernetesEnding.equals(value.subarray(-kubernetesEnding.length));
  }
  return false;
}

/** A defragmentation moves the zeros off the block boundary, but they still cross one. */
function isInLongRun(value: Uint8Array, at: number): boolean {
  let first = at;
  while (first > 0 && value[first - 1] === 0) first -= 1;
  return zeroBlock.equals(value.subarray(first, first + blockBytes));
}

export function zeroedValueDigest(value: Uint8Array): string {
  return createHash('sha256').update(value).digest('hex');
}

export class ZeroedBlockCheck {
  private count = 0;
  private readonly records: ZeroedRecord[] = [];

  /** Takes the records that `RecordCheck` has accepted. */
  add(entry: BoltEntry, page: Page): void {
    if (!hasZeroedBlock(entry, page)) return;
    this.count += 1;
    if (this.records.length === recordsMax) return;
    const fields = new ProtobufMessage(entry.value);
    this.records.push({
      revision: revisionOf(entry.key),
      key: decodeLatin1(fields.bytes(1)),
      digest: zeroedValueDigest(fields.bytes(5)),
      storedKey: Buffer.from(entry.key).toString('hex'),
    });
  }

  result(): { readonly zeroed?: ZeroedRecords } {
    return this.count === 0 ? {} : { zeroed: { count: this.count, records: this.records } };
  }
}
