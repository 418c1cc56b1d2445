/**
 * Determines a member's raft position (last hard state and last entry) from its newest WAL segments.
 *
 * The caller reads the segment files and supplies them in chunks of any size. Chunks are not retained, so 64 MiB
 * segments need little memory.
 *
 * The reader verifies every checksum and classifies damage as etcd does. A final record that is truncated or has an
 * unwritten sector is `torn`, and etcd drops it at startup. Any other damage is `corrupt`, and etcd refuses to start.
 */

import { encodeMessage, MalformedDataError, ProtobufFieldReader } from '../protobuf.js';
import { crc32c } from './crc32c.js';
import { LastEntries } from './last-entries.js';
import { isV2Request } from './v2-traces.js';
import type { RaftEntry } from './wal-entries.js';
import type { WalRecord } from './wal-record.js';
import { encodeWalFrame, frameHeadBytes, readFrameHead, readWalRecord, walRecordType } from './wal-record.js';

/** A position in the raft log. Each field is a uint64 encoded as a decimal string. */
export interface RaftPosition {
  readonly term: string;
  readonly index: string;
}

/**
 * The end position of a WAL. Each field is a uint64 encoded as a decimal string, and is "0" if nothing has been
 * recorded yet.
 */
export interface WalPosition {
  /** The term and commit index from the last hard state that this member persisted. */
  readonly term: string;
  readonly commit: string;
  /** The position of the last entry or the last snapshot, whichever has the higher index. */
  readonly lastTerm: string;
  readonly lastIndex: string;
}

export type WalTail =
  /** The WAL is readable. If `torn` is true, the last write was incomplete and the position excludes it. */
  | ({ readonly kind: 'position'; readonly torn: boolean } & WalPosition)
  /** Nothing was written: the file is empty or contains only preallocated zeros. */
  | { readonly kind: 'empty' }
  /** The WAL is damaged. `before` is the last valid position before the damage. */
  | { readonly kind: 'corrupt'; readonly why: string; readonly before?: WalPosition };

/** Maximum record length to buffer. A longer record would not fit in a segment. */
const walRecordBytesMax = 64 * 1024 * 1024;

/**
 * Reads the newest WAL segments in log order. Callers should supply the last two, because the newest may have no
 * entries yet. Pass the older segment to `feed`, call `nextSegment`, pass the newer one, then call `end`.
 */
export class WalTailReader {
  private readonly log = new LogEnd();
  /** The running checksum, initialized from the first record. */
  private crc: number | undefined;
  /** The buffered chunks of an incomplete frame, their total size, and the size needed before parsing can continue. */
  private pending: Uint8Array[] = [];
  private pendingBytes = 0;
  private neededBytes = frameHeadBytes;
  /** Offset of the first buffered byte within the segment. */
  private offset = 0;
  /** Set when the rest of this segment is unwritten or unreadable. */
  private stopped: 'no' | 'unwritten' | { readonly torn: boolean; readonly why: string } = 'no';

  /** Consumes the next chunk of the segment. The caller may reuse the buffer once this returns. */
  feed(chunk: Uint8Array): void {
    if (this.stopped === 'unwritten' && !isZero(chunk)) {
      // Data after a zero-filled gap means that writes reached the disk out of order. This counts as a torn write,
      // because etcd treats the gap as the end of the log and discards everything after it.
      this.stopped = { torn: true, why: 'the WAL has a zero-filled gap followed by more records' };
    }
    if (this.stopped !== 'no') return;
    const missingBytes = this.neededBytes - this.pendingBytes;
    // Completing the buffered frame first saves copying the rest of the chunk.
    if (this.pendingBytes > 0 && chunk.length > missingBytes) {
      this.feed(chunk.subarray(0, missingBytes));
      this.feed(chunk.subarray(missingBytes));
      return;
    }
    this.pending.push(chunk);
    this.pendingBytes += chunk.length;
    if (this.pendingBytes < this.neededBytes) {
      this.pending[this.pending.length - 1] = new Uint8Array(chunk);
      return;
    }
    const bytes = this.pending.length === 1 ? chunk : Buffer.concat(this.pending);
    const used = this.readFrames(bytes);
    this.log.last.detachFrom(bytes);
    this.pending = used < bytes.length ? [new Uint8Array(bytes.subarray(used))] : [];
    this.pendingBytes = bytes.length - used;
    this.offset += used;
    this.scanPastEnd();
  }

  /** Advances to the next segment. Call this between segments, but not after the last one. */
  nextSegment(): void {
    const broken = this.brokenEnd();
    // A torn write can occur only in the newest segment. This segment is older, so treat damage at its end as
    // corruption.
    if (broken !== undefined)
      this.stopped = {
        torn: false,
        why: `${broken.why} (in an older WAL segment, so this is not a torn write)`,
      };
    if (typeof this.stopped === 'object') return;
    this.stopped = 'no';
    this.pending = [];
    this.pendingBytes = 0;
    this.neededBytes = frameHeadBytes;
    this.offset = 0;
  }

  /** See `LastEntries`. */
  get lastEntries(): readonly RaftEntry[] {
    return this.log.last.entries;
  }

  /** The membership changes read so far, in index order. */
  get confChanges(): readonly ConfChangeEntry[] {
    return this.log.confChanges;
  }

  /** The raft indexes of the v2 API requests found so far. */
  get v2Requests(): readonly Uint64[] {
    return this.log.v2Requests;
  }

  /** Returns the end position of the WAL, or reports that the WAL is empty or corrupt. Call once, after the last `feed`. */
  end(): WalTail {
    const broken = this.brokenEnd();
    const position = this.log.position();
    if (this.crc === undefined) {
      if (broken === undefined) return { kind: 'empty' };
      return { kind: 'corrupt', why: broken.why };
    }
    if (broken !== undefined && !broken.torn) return { kind: 'corrupt', why: broken.why, before: position };
    return { kind: 'position', torn: broken !== undefined, ...position };
  }

  /**
   * Returns a hard state record that marks the whole log as committed, and the offset in the newest segment at which to
   * write it. Any data from that offset onward is left over from an incomplete write and can be overwritten. Returns
   * undefined if the log is unreadable. Call after `end`.
   */
  commitOfAll(): { readonly offset: number; readonly bytes: Uint8Array } | undefined {
    const tail = this.end();
    if (tail.kind !== 'position' || this.crc === undefined) return undefined;
    const state = encodeMessage(BigInt(tail.term), 0n, BigInt(tail.lastIndex));
    return {
      offset: this.offset,
      bytes: encodeWalFrame(walRecordType.state, state, crc32c(state, this.crc)),
    };
  }

  private brokenEnd(): { readonly torn: boolean; readonly why: string } | undefined {
    if (typeof this.stopped === 'object') return this.stopped;
    if (this.stopped === 'unwritten' || this.pending.every(isZero)) return undefined;
    return { torn: true, why: `the record at byte ${this.offset} is truncated` };
  }

  /** Reads all complete frames and returns the number of bytes consumed. */
  private readFrames(bytes: Uint8Array): number {
    let at = 0;
    while (bytes.length - at >= frameHeadBytes) {
      const head = readFrameHead(bytes, at);
      if (head === 'unwritten') {
        this.stopped = head;
        return at;
      }
      const { length, padding } = head;
      if (length > walRecordBytesMax) {
        // Treat an oversized record as a torn write. This matches etcd 3.5 and later, which truncate the log at that
        // point (older versions refuse to start instead).
        this.stopped = {
          torn: true,
          why: `the record at byte ${this.offset + at} has an invalid length of ${length} bytes`,
        };
        return at;
      }
      this.neededBytes = frameHeadBytes + length + padding;
      if (bytes.length - at < this.neededBytes) return at;
      const frame = bytes.subarray(at + frameHeadBytes, at + this.neededBytes);
      const why = this.problemOf(frame, length);
      if (why !== undefined) {
        const torn = hasUnwrittenSector(frame, this.offset + at + frameHeadBytes);
        this.stopped = { torn, why: `invalid record at byte ${this.offset + at}: ${why}` };
        return at;
      }
      at += this.neededBytes;
      this.neededBytes = frameHeadBytes;
    }
    return at;
  }

  /** Processes one record. Returns an error message if the record is invalid. */
  private problemOf(frame: Uint8Array, length: number): string | undefined {
    return malformation(() => this.take(readWalRecord(frame.subarray(0, length))));
  }

  private take({ type, crc, data }: WalRecord): void {
    if (type === walRecordType.crc) {
      if (this.crc !== undefined && crc !== this.crc)
        throw new MalformedDataError('the checksum chain is broken');
      this.crc = crc;
      return;
    }
    if (this.crc === undefined) throw new MalformedDataError('the first WAL record is not a checksum record');
    const sum = crc32c(data, this.crc);
    if (sum !== crc) throw new MalformedDataError('checksum mismatch');
    this.crc = sum;
    this.log.take(type, data);
  }

  /** Once the end of the log has been reached, checks that any remaining buffered bytes are zeros. */
  private scanPastEnd(): void {
    if (this.stopped !== 'unwritten') return;
    const rest = this.pending;
    this.pending = [];
    this.pendingBytes = 0;
    for (const bytes of rest) this.feed(bytes);
  }
}

/** A decoded uint64: a bigint if the value is large, otherwise a number. Both compare and print the same way. */
type Uint64 = number | bigint;

/** A raft configuration change entry. `data` is the whole encoded entry. */
export interface ConfChangeEntry {
  readonly index: Uint64;
  readonly data: Uint8Array;
}

const confChangeEntry = 1;

/** Tracks the last hard state, entry and snapshot. */
class LogEnd {
  private term: Uint64 = 0;
  private commit: Uint64 = 0;
  private entry: { readonly term: Uint64; readonly index: Uint64 } = { term: 0, index: 0 };
  private snapshot = this.entry;
  private metadata: Buffer | undefined;
  readonly last = new LastEntries();
  readonly confChanges: ConfChangeEntry[] = [];
  readonly v2Requests: Uint64[] = [];

  take(type: number, data: Uint8Array): void {
    if (type === walRecordType.entry) {
      // Writing an entry replaces all entries at or above its index, so the last entry written is the end of the log.
      const { kind, term, index, proposal } = readEntry(data);
      this.entry = { term, index };
      this.last.append({ index: Number(index), term: Number(term), type: Number(kind), data: proposal });
      while ((this.confChanges.at(-1)?.index ?? -1) >= index) this.confChanges.pop();
      while ((this.v2Requests.at(-1) ?? -1) >= index) this.v2Requests.pop();
      if (kind === confChangeEntry) this.confChanges.push({ index, data: new Uint8Array(data) });
      else if (isV2Request(proposal)) this.v2Requests.push(index);
    } else if (type === walRecordType.state) {
      const [term, , commit] = firstThree(data);
      this.term = term;
      this.commit = commit;
      this.last.noteCommit(Number(commit));
    } else if (type === walRecordType.snapshot) {
      const [index, term] = firstThree(data);
      this.snapshot = { term, index };
      this.last.noteSnapshot(Number(index), Number(term));
    } else if (type === walRecordType.metadata) {
      // Every segment repeats the metadata, so check that it matches the first copy.
      this.metadata ??= Buffer.from(data);
      if (!this.metadata.equals(data))
        throw new MalformedDataError('the metadata differs between WAL segments');
    } else {
      throw new MalformedDataError(`unknown record type ${type}`);
    }
  }

  position(): WalPosition {
    const last = this.snapshot.index > this.entry.index ? this.snapshot : this.entry;
    return {
      term: String(this.term),
      commit: String(this.commit),
      lastTerm: String(last.term),
      lastIndex: String(last.index),
    };
  }
}

/** Reads fields 1 to 3 of a protobuf message as numbers. Missing and non-numeric fields default to zero. */
function firstThree(message: Uint8Array): [Uint64, Uint64, Uint64] {
  const numbers: [Uint64, Uint64, Uint64] = [0, 0, 0];
  for (const fields = new ProtobufFieldReader(message); fields.next();) {
    if (fields.field <= 3 && fields.isNumber) numbers[fields.field - 1] = fields.uint64();
  }
  return numbers;
}

const nothing: Uint8Array = new Uint8Array();

function readEntry(message: Uint8Array) {
  const entry = { kind: 0 as Uint64, term: 0 as Uint64, index: 0 as Uint64, proposal: nothing };
  for (const fields = new ProtobufFieldReader(message); fields.next();) {
    if (fields.field === 1) entry.kind = fields.uint64();
    else if (fields.field === 2) entry.term = fields.uint64();
    else if (fields.field === 3) entry.index = fields.uint64();
    else if (fields.field === 4) entry.proposal = fields.bytes();
  }
  return entry;
}

/** Calls `read`, catches any {@link MalformedDataError} error and returns its message. */
function malformation(read: () => void): string | undefined {
  try {
    read();
    return undefined;
  } catch (error) {
    if (!(error instanceof MalformedDataError)) throw error;
    return error.message;
  }
}

/** The smallest disk sector size. Disks always write whole sectors. */
const sectorBytes = 512;

/**
 * Whether the record contains an all-zero disk sector, which indicates a torn write. `offset` is the record's position
 * in the file.
 */
function hasUnwrittenSector(record: Uint8Array, offset: number): boolean {
  let at = 0;
  while (at < record.length) {
    const end = Math.min(record.length, at + sectorBytes - ((offset + at) % sectorBytes));
    if (isZero(record.subarray(at, end))) return true;
    at = end;
  }
  return false;
}

const zeros = Buffer.alloc(64 * 1024);

/**
 * Whether all bytes are zero. Uses native buffer comparison because a segment usually has tens of megabytes of zeros.
 * The agent runs with V8 optimization disabled, so a JavaScript loop would take a second or more.
 */
export function isZero(bytes: Uint8Array): boolean {
  for (let at = 0; at < bytes.length; at += zeros.length) {
    const part = bytes.subarray(at, at + zeros.length);
    if (zeros.compare(part, 0, part.length, 0, part.length) !== 0) return false;
  }
  return true;
}

/** Compares by term, then by index, as raft does. Negative if `a` is older than `b`, zero if equal, positive if newer. */
export function compareRaftPositions(a: RaftPosition, b: RaftPosition): number {
  const terms = BigInt(a.term) - BigInt(b.term);
  const indexes = BigInt(a.index) - BigInt(b.index);
  return Number(terms === 0n ? (indexes > 0n ? 1n : indexes < 0n ? -1n : 0n) : terms > 0n ? 1n : -1n);
}

/**
 * Whether the WAL's term or last index is lower than in `observed`, a position that the member reported earlier. This can
 * happen only if the disk was rolled back.
 */
export function isWalBehind(wal: WalPosition, observed: RaftPosition): boolean {
  return BigInt(wal.term) < BigInt(observed.term) || BigInt(wal.lastIndex) < BigInt(observed.index);
}
