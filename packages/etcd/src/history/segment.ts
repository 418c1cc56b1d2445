/**
 * The format of an archived log segment: the SHA-256 of the rest, and then a Brotli stream of records. A record is a
 * 48-bit number, a 32-bit length and that many bytes. The first record has the format version and a header in JSON. Each
 * further one has the index and the data of a raft entry.
 */
import { createHash } from 'node:crypto';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import type { ReadAt } from '../disk/bolt.js';
import { MalformedDataError } from '../protobuf.js';
import { decodeRevisionSamples, encodeRevisionSamples, type RevisionSample } from './revision-samples.js';
import type { IndexRange } from './segment-names.js';

export interface LogEntry {
  readonly index: number;
  /** May contain values and passwords. */
  readonly data: Uint8Array;
}

export interface LogSegment extends IndexRange {
  readonly history: string;
  readonly samples: readonly RevisionSample[];
  /** The entries in the range that can change the data. */
  readonly entries: readonly LogEntry[];
}

/** A segment is completed at 8 MiB, but its last entry can be as large as a WAL file. */
export const segmentBytesMax = 96 * 1024 ** 2;
const format = 1;
const checksumBytes = 32;
const headBytes = 10;
/** zlib's default of 16 KiB would take hundreds of calls per segment. */
const chunkSize = 256 * 1024;

export function encodeSegment({ history, after, last, samples, entries }: LogSegment): Buffer {
  const header = Buffer.from(
    JSON.stringify({ history, after, last, samples: encodeRevisionSamples(samples) }),
  );
  const records = [{ index: format, data: header }, ...entries];
  const plain = Buffer.allocUnsafe(records.reduce((sum, { data }) => sum + headBytes + data.length, 0));
  let at = 0;
  for (const { index, data } of records) {
    at = plain.writeUInt32BE(data.length, plain.writeUIntBE(index, at, 6));
    plain.set(data, at);
    at += data.length;
  }
  const body = brotliCompressSync(plain, { chunkSize, params: { [constants.BROTLI_PARAM_QUALITY]: 1 } });
  return Buffer.concat([createHash('sha256').update(body).digest(), body]);
}

/**
 * Throws {@link MalformedDataError} unless the bytes are intact and match `expected`.
 * @param name names the segment in errors
 */
export function decodeSegment(
  bytes: Uint8Array,
  name: string,
  expected: Pick<LogSegment, 'history'> & Partial<IndexRange>,
): LogSegment {
  if (!isSegmentIntact(bytes)) throw new MalformedDataError(`${name} is truncated or altered`);
  const segment = parse(bytes.subarray(checksumBytes));
  if (segment === undefined || !isOrdered(segment))
    throw new MalformedDataError(`${name} is not a log segment that this release can read`);
  const { history, after = segment.after, last = segment.last } = expected;
  if (segment.history !== history || segment.after !== after || segment.last !== last)
    throw new MalformedDataError(`${name} contains other entries than its name says`);
  return segment;
}

export function isSegmentIntact(bytes: Uint8Array): boolean {
  return createHash('sha256')
    .update(bytes.subarray(checksumBytes))
    .digest()
    .equals(bytes.subarray(0, checksumBytes));
}

/** A replay would silently skip an entry that is out of order. */
function isOrdered({ after, last, entries }: LogSegment): boolean {
  if (!Number.isSafeInteger(after) || !Number.isSafeInteger(last) || after > last) return false;
  return entries.every(({ index }, at) => index > (entries[at - 1]?.index ?? after) && index <= last);
}

function parse(body: Uint8Array): LogSegment | undefined {
  try {
    const plain = brotliDecompressSync(body, { chunkSize, maxOutputLength: segmentBytesMax });
    const entries: LogEntry[] = [];
    for (let at = 0; at < plain.length;) {
      const end = at + headBytes + plain.readUInt32BE(at + 6);
      if (end > plain.length) return undefined;
      entries.push({ index: plain.readUIntBE(at, 6), data: plain.subarray(at + headBytes, end) });
      at = end;
    }
    const header = entries.shift();
    if (header?.index !== format) return undefined;
    const { history, after, last, samples } = JSON.parse(header.data.toString());
    return { history, after, last, samples: decodeRevisionSamples(samples), entries };
  } catch {
    // The parser's message could quote a value.
    return undefined;
  }
}

/** Reads a file in which each segment follows its 32-bit length. A length of zero ends it. */
export async function* readSegmentFile(
  readAt: ReadAt,
  name: string,
  history: string,
): AsyncGenerator<LogSegment> {
  for (let offset = 0; ;) {
    const head = Buffer.from(await readAt(offset, 4));
    const bytes = head.length < 4 ? 0 : Math.min(head.readUInt32BE(), segmentBytesMax);
    if (bytes === 0) return;
    yield decodeSegment(await readAt(offset + head.length, bytes), name, { history });
    offset += head.length + bytes;
  }
}
