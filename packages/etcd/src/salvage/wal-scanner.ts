/**
 * Reads the valid records of one WAL file, including those after damage. Each record stores the running checksum, so a
 * record whose head is readable is enough to verify the next one.
 */

import { crc32c } from '../disk/crc32c.js';
import type { WalFiles } from '../disk/wal-entries.js';
import { frameHeadBytes, readFrameHead, type WalRecord, walRecordType } from '../disk/wal-record.js';
import { isZero } from '../disk/wal-tail.js';

/** Where a record begins, and the running checksum before it. */
export interface WalCursor {
  readonly offset: number;
  readonly crc: number | undefined;
}

export interface ScannedRecord extends WalRecord {
  readonly start: WalCursor;
  /** The offset of the next record. */
  readonly end: number;
}

interface RecordHead {
  readonly type: number;
  readonly crc: number;
  readonly dataAt: number;
  readonly dataBytes: number;
  readonly frameBytes: number;
}

const chunkBytes = 1024 ** 2;
/** The size of a WAL file, which no record exceeds. */
const frameBytesMax = 64 * 1024 ** 2;

export class WalScanner {
  /** The end of the last bytes that are not zero, whether or not they are valid. */
  writtenBytes = 0;
  private offset: number;
  private crc: number | undefined;

  constructor(
    private readonly files: WalFiles,
    private readonly file: string,
    start: WalCursor = { offset: 0, crc: undefined },
  ) {
    this.offset = start.offset;
    this.crc = start.crc;
  }

  /** Yields the records in batches. Damage shows as a distance between two records. */
  async *read(): AsyncGenerator<readonly ScannedRecord[]> {
    for (let bytes: number | undefined = chunkBytes; bytes !== undefined;) {
      const chunk = await this.files.read(this.file, this.offset, bytes);
      const records: ScannedRecord[] = [];
      const isLast: boolean = chunk.length < bytes;
      const neededBytes = this.scan(chunk, isLast, records);
      bytes = isLast ? undefined : neededBytes + chunkBytes;
      yield records;
    }
  }

  /** Returns the size of a frame that begins in the chunk but does not fit, or 0. */
  private scan(chunk: Uint8Array, isLast: boolean, records: ScannedRecord[]): number {
    if (isZero(chunk)) {
      this.skip(chunk.length);
      return 0;
    }
    const chunkOffset = this.offset;
    const end = chunk.length - (isLast ? frameHeadBytes : recordHeadBytesMax);
    for (let at = 0; at <= end; at = this.offset - chunkOffset) {
      const head = readRecordHead(chunk, at);
      const fits = typeof head === 'object' && at + head.frameBytes <= chunk.length;
      if (typeof head === 'object' && !fits && !isLast) return head.frameBytes;
      if (fits) this.take(head, chunk, records);
      // Frames are aligned to the size of their head.
      else this.skip(frameHeadBytes);
      if (head !== 'unwritten') this.writtenBytes = this.offset;
    }
    return 0;
  }

  private take(head: RecordHead, chunk: Uint8Array, records: ScannedRecord[]): void {
    const { type, crc, dataAt, dataBytes, frameBytes } = head;
    const data = chunk.subarray(dataAt, dataAt + dataBytes);
    const start = { offset: this.offset, crc: this.crc };
    const isValid =
      type === walRecordType.crc
        ? start.offset === 0
        : start.crc !== undefined && crc32c(data, start.crc) === crc;
    this.offset += frameBytes;
    this.crc = crc;
    if (isValid) records.push({ type, crc, data, start, end: this.offset });
  }

  private skip(bytes: number): void {
    this.offset += bytes;
    this.crc = undefined;
  }
}

/** The protobuf tags of a record's type, checksum and data. */
const tags = [0x08, 0x10, 0x1a];
const varintBytesMax = 5;
const recordHeadBytesMax = frameHeadBytes + tags.length * (1 + varintBytesMax);

/** The frame and the record both state the length, so a damaged length is rejected before anything is allocated. */
function readRecordHead(chunk: Uint8Array, from: number): RecordHead | 'unwritten' | 'invalid' {
  const frame = readFrameHead(chunk, from);
  if (frame === 'unwritten') return frame;
  if (frame.length > frameBytesMax) return 'invalid';
  const end = from + frameHeadBytes + frame.length;
  const numbers: number[] = [];
  let at = from + frameHeadBytes;
  while (at < end && numbers.length < tags.length) {
    if (chunk[at++] !== tags[numbers.length]) return 'invalid';
    let value = 0;
    for (let length = 0, byte = 0x80; byte >= 0x80; length++) {
      if (length === varintBytesMax) return 'invalid';
      byte = chunk[at++] ?? 0;
      value += (byte & 0x7f) * 0x80 ** length;
    }
    numbers.push(value);
  }
  const [type, crc, dataBytes = 0] = numbers;
  if (type === undefined || crc === undefined || at + dataBytes !== end) return 'invalid';
  const frameBytes = Math.ceil((end - from) / frameHeadBytes) * frameHeadBytes;
  return { type, crc, dataAt: at, dataBytes, frameBytes };
}
