/**
 * Follows the WAL of a running member and returns its committed raft entries in log order. The caller supplies the file
 * access. raft-request.ts decodes the entries.
 */
import { MalformedDataError, ProtobufFieldReader, ProtobufMessage } from '../protobuf.js';
import { crc32c } from './crc32c.js';
import { frameHeadBytes, readFrameHead, readWalRecord, type WalRecord, walRecordType } from './wal-record.js';

export interface RaftEntry {
  readonly index: number;
  readonly term: number;
  /** 0 for a request. Other types change the membership. */
  readonly type: number;
  /** May contain values and passwords. */
  readonly data: Uint8Array;
}

export interface WalFiles {
  /** The file names of the segments, in ascending order. */
  segments(): Promise<readonly string[]>;
  /** Returns a new buffer, which is shorter than `bytes` only at the end of the segment. */
  read(segment: string, offset: number, bytes: number): Promise<Uint8Array>;
}

const chunkBytes = 256 * 1024;
/** The size of a segment, which no record exceeds. */
const frameBytesMax = 64 * 1024 ** 2;
/** Limits the entries that wait in memory for their commit. */
const uncommittedBytesMax = 256 * 1024 ** 2;

export class WalEntryReader {
  /** The index of the newest entry read so far, whether or not it is committed. */
  lastIndex = 0;
  private pending: RaftEntry[] = [];
  private pendingBytes = 0;
  private commit = 0;
  private term = 0;
  private previousType: number | undefined;
  private offset = 0;
  private crc: number | undefined;
  /** The segment after the current one. Once it exists, etcd no longer writes to the current one. */
  private successor: string | undefined;

  /** Starts at the beginning of `segment`. */
  constructor(
    private readonly files: WalFiles,
    private segment: string,
  ) {}

  /**
   * The entries that are not known to be committed. etcd writes its commit index together with the next entry, so these
   * include the last write of an idle cluster.
   */
  get uncommitted(): readonly RaftEntry[] {
    return this.pending;
  }

  /**
   * Yields batches of newly committed entries until it reaches the end of the WAL. Call it again to continue. Indexes
   * have a gap if the member received a snapshot. Throws {@link MalformedDataError} if a completed segment is damaged.
   */
  async *read(): AsyncGenerator<readonly RaftEntry[]> {
    for (let readBytes = chunkBytes; ;) {
      const chunk = await this.files.read(this.segment, this.offset, readBytes);
      const committed: RaftEntry[] = [];
      const stop = this.readFrames(chunk, committed);
      if (committed.length > 0) yield committed;
      if (typeof stop === 'number' && chunk.length === readBytes) {
        readBytes = Math.max(chunkBytes, stop);
      } else if (this.successor === undefined) {
        // If there is a successor, read this segment once more, because it may have grown in the meantime.
        this.successor = (await this.files.segments()).find((name) => name > this.segment);
        if (this.successor === undefined) return;
      } else {
        if (stop === 'invalid')
          throw new MalformedDataError(`${this.segment} is damaged at byte ${this.offset}`);
        this.segment = this.successor;
        this.successor = undefined;
        this.offset = 0;
      }
    }
  }

  /** Consumes the complete frames. Returns why it stopped, or the number of bytes that the next frame needs. */
  private readFrames(chunk: Uint8Array, committed: RaftEntry[]): number | 'unwritten' | 'invalid' {
    for (let at = 0; ;) {
      if (chunk.length - at < frameHeadBytes) return frameHeadBytes;
      const head = readFrameHead(chunk, at);
      if (head === 'unwritten') return head;
      const size = frameHeadBytes + head.length + head.padding;
      if (size > frameBytesMax) return 'invalid';
      if (chunk.length - at < size) return size;
      const record = this.verify(chunk.subarray(at + frameHeadBytes, at + frameHeadBytes + head.length));
      if (record === undefined) return 'invalid';
      this.take(record, committed);
      this.crc = record.crc;
      this.offset += size;
      at += size;
    }
  }

  /** Returns undefined if the record is damaged, or if etcd is still writing it. */
  private verify(bytes: Uint8Array): WalRecord | undefined {
    try {
      const record = readWalRecord(bytes);
      const crc =
        record.type === walRecordType.crc ? (this.crc ?? record.crc) : crc32c(record.data, this.crc ?? 0);
      return crc === record.crc ? record : undefined;
    } catch (error) {
      if (error instanceof MalformedDataError) return undefined;
      throw error;
    }
  }

  /** The checksum does not cover a record's type, so each record must also have the shape of its type. */
  private take({ type, data }: WalRecord, committed: RaftEntry[]): void {
    const isMetadata = type === walRecordType.metadata && this.previousType === walRecordType.crc;
    if (type === walRecordType.entry) this.takeEntry(readEntry(data), committed);
    else if (type === walRecordType.state) this.takeState(data, committed);
    else if (type === walRecordType.snapshot) this.takeSnapshot(data);
    else if (type !== walRecordType.crc && !isMetadata)
      throw new MalformedDataError(`${this.segment} has an unexpected record at byte ${this.offset}`);
    this.previousType = type;
  }

  private takeEntry(entry: RaftEntry, committed: RaftEntry[]): void {
    this.release(committed);
    // Only a snapshot from the leader skips indexes.
    if (entry.index > this.lastIndex + 1) this.discardPending();
    // A new leader overwrites the entries that its predecessor did not commit.
    while ((this.pending.at(-1)?.index ?? 0) >= entry.index)
      this.pendingBytes -= this.pending.pop()!.data.length;
    this.pending.push(entry);
    this.pendingBytes += entry.data.length;
    this.lastIndex = entry.index;
    if (this.pendingBytes > uncommittedBytesMax)
      throw new MalformedDataError('too many entries are uncommitted');
  }

  /**
   * Before 3.4.8, etcd saves the commit index of a received snapshot ahead of the snapshot's record. An entry of an
   * earlier term therefore counts as committed only if the next record does not replace it.
   */
  private takeState(state: Uint8Array, committed: RaftEntry[]): void {
    const term = numberAt(state, 1);
    const commit = numberAt(state, 3);
    if (term === 0) throw new MalformedDataError('a raft state has no term');
    // Each segment begins by repeating the state.
    if (term === this.term && commit === this.commit) return;
    this.release(committed);
    this.term = term;
    this.commit = commit;
    if (commit > this.lastIndex) this.discardPending();
    else if (this.pendingAt(commit)?.term === term) this.release(committed);
  }

  /** As in raft, a snapshot replaces a log that does not contain its last entry. */
  private takeSnapshot(snapshot: Uint8Array): void {
    const fields = new ProtobufMessage(snapshot);
    const index = fields.number(1);
    if (fields.flag(3)) throw new MalformedDataError('a snapshot record has the fields of another record');
    if (index >= (this.pending[0]?.index ?? 0) && this.pendingAt(index)?.term !== fields.number(2))
      this.discardPending();
  }

  /** The pending entries have consecutive indexes. */
  private pendingAt(index: number): RaftEntry | undefined {
    return this.pending[index - (this.pending[0]?.index ?? 0)];
  }

  private release(committed: RaftEntry[]): void {
    const first = this.pending[0];
    if (first === undefined || first.index > this.commit) return;
    for (const entry of this.pending.splice(0, this.commit - first.index + 1)) {
      this.pendingBytes -= entry.data.length;
      committed.push(entry);
    }
  }

  private discardPending(): void {
    this.pending = [];
    this.pendingBytes = 0;
  }
}

const noBytes: Uint8Array = new Uint8Array();

export function readEntry(message: Uint8Array): RaftEntry {
  const entry = { type: 0, term: 0, index: 0, data: noBytes };
  for (const fields = new ProtobufFieldReader(message); fields.next();) {
    if (fields.field === 1) entry.type = Number(fields.uint64());
    else if (fields.field === 2) entry.term = Number(fields.uint64());
    else if (fields.field === 3) entry.index = Number(fields.uint64());
    else if (fields.field === 4) entry.data = fields.bytes();
  }
  if (entry.index === 0) throw new MalformedDataError('a raft entry has no index');
  if (entry.term === 0 || !Number.isSafeInteger(entry.term))
    throw new MalformedDataError('a raft entry has no valid term');
  return entry;
}

function numberAt(message: Uint8Array, field: number): number {
  for (const fields = new ProtobufFieldReader(message); fields.next();)
    if (fields.field === field) return Number(fields.uint64());
  return 0;
}
