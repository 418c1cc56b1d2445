/**
 * Encodes the WAL of a simulated disk, with the parts that production code reads: the IDs, the hard state and the
 * entries. A segment is a sequence of frames, each an 8-byte length followed by a protobuf record of type, checksum and
 * data. Checksums are CRC-32C, chained over the data of all records.
 */
import type { EtcdDisk, LogEntry } from './etcd-disk.js';

export const walRecordType = { metadata: 1, entry: 2, state: 3, crc: 4, snapshot: 5 };

/** The part of a WAL that has been encoded so far. */
export interface WrittenWal {
  /** The older segments, by file name. */
  readonly completed: ReadonlyMap<string, Uint8Array>;
  /** The newest segment's file name and frames, and the running checksum of their data. */
  readonly name: string;
  readonly frames: Uint8Array;
  readonly crc: number;
  /** The log and the hard state that the frames encode. */
  readonly log: readonly LogEntry[];
  readonly state: string;
}

/**
 * How many bytes are in use in each buffer that `appendFrames` has allocated. The rest is zeros. Copies of a disk share a buffer,
 * so only the frames that end at this offset may use the rest.
 */
const usedBytes = new WeakMap<ArrayBufferLike, number>();

/** Returns the newest segment, followed by zeros as in a preallocated file. The caller must not change it. */
export function encodeWal(disk: EtcdDisk): Uint8Array {
  const { frames } = flushWal(disk);
  return usedBytes.get(frames.buffer) === frames.length
    ? Buffer.from(frames.buffer, 0, frames.length + preallocatedZeros.length)
    : Buffer.concat([frames, preallocatedZeros]);
}

/** Appends in place if possible, because copying the segment for every entry dominates a long run. */
function appendFrames(frames: Uint8Array, added: Uint8Array): Uint8Array {
  const length = frames.length + added.length;
  const needed = length + preallocatedZeros.length;
  const fits = usedBytes.get(frames.buffer) === frames.length && needed <= frames.buffer.byteLength;
  const joined = Buffer.from(fits ? frames.buffer : new ArrayBuffer(2 * needed), 0, length);
  if (!fits) joined.set(frames);
  joined.set(added, frames.length);
  usedBytes.set(joined.buffer, length);
  return joined;
}

/** Lists the segments without encoding new entries. */
export function writtenWal(disk: EtcdDisk): WrittenWal {
  if (disk.written !== undefined) return disk.written;
  const head = segmentHead(disk, 0);
  head.add(walRecordType.snapshot, encodeProtobuf([1, 0n], [2, 0n]));
  const frames = Buffer.concat(head.frames);
  disk.written = { completed: new Map(), name: segmentName(0, 0), frames, crc: head.crc, log: [], state: '' };
  return disk.written;
}

/** Begins a new segment, as etcd does after 64 MB. */
export function cutWal(disk: EtcdDisk): void {
  const { completed, name, frames, crc, log } = flushWal(disk);
  const head = segmentHead(disk, crc);
  disk.written = {
    completed: new Map(completed).set(name, frames),
    name: segmentName(Number.parseInt(name, 16) + 1, log.length + 1),
    frames: Buffer.concat(head.frames),
    crc: head.crc,
    log,
    state: '',
  };
  flushWal(disk);
}

/** Deletes all segments but the newest. */
export function purgeWal(disk: EtcdDisk): void {
  disk.written = { ...writtenWal(disk), completed: new Map() };
}

/** Like a real WAL, this only appends: an entry supersedes all earlier records at or above its index. */
function flushWal(disk: EtcdDisk): WrittenWal {
  const written = writtenWal(disk);
  const { log, receivedAt = 0 } = disk;
  const { term, vote, commit } = disk.hardState;
  const state = `${term} ${vote} ${commit}`;
  const unchanged = log.findLastIndex((entry, at) => entry === written.log[at]) + 1;
  if (unchanged === log.length && state === written.state) return written;
  const added = new WalFrames(written.crc);
  // A member never writes the entries that it received as a snapshot.
  if (receivedAt > unchanged) {
    const snapshotTerm = BigInt(log[receivedAt - 1]!.term);
    added.add(walRecordType.snapshot, encodeProtobuf([1, BigInt(receivedAt)], [2, snapshotTerm]));
  }
  for (const entry of log.slice(Math.max(unchanged, receivedAt)))
    added.add(walRecordType.entry, encodeEntry(entry));
  if (term > 0) {
    const candidate = BigInt(vote === undefined ? 0 : `0x${vote}`);
    added.add(walRecordType.state, encodeProtobuf([1, term], [2, candidate], [3, commit]));
  }
  const frames = appendFrames(written.frames, Buffer.concat(added.frames));
  disk.written = { ...written, frames, crc: added.crc, log: [...log], state };
  return disk.written;
}

/** The members share their entry objects, so each is encoded once. */
const encodedEntries = new WeakMap<LogEntry, Uint8Array>();

/** The data is only a request ID, which suffices to distinguish entries. A new leader's entry is empty. */
function encodeEntry(entry: LogEntry): Uint8Array {
  let bytes = encodedEntries.get(entry);
  if (bytes === undefined) {
    const { term, index, command, request } = entry;
    const id = crc32c(Buffer.from(request ?? JSON.stringify(command)), 0);
    const data = command.kind === 'nothing' ? new Uint8Array() : encodeProtobuf([1, BigInt(id)]);
    bytes = encodeProtobuf([1, 0n], [2, BigInt(term)], [3, BigInt(index)], [4, data]);
    encodedEntries.set(entry, bytes);
  }
  return bytes;
}

function segmentHead({ memberId, clusterId }: EtcdDisk, crc: number): WalFrames {
  const head = new WalFrames(crc);
  head.add(walRecordType.crc, undefined);
  head.add(
    walRecordType.metadata,
    encodeProtobuf([1, BigInt(`0x${memberId}`)], [2, BigInt(`0x${clusterId}`)]),
  );
  return head;
}

function segmentName(sequence: number, firstIndex: number): string {
  return `${[sequence, firstIndex].map((number) => number.toString(16).padStart(16, '0')).join('-')}.wal`;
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
const preallocatedZeros = new Uint8Array(512);

function record(type: number, crc: number, data: Uint8Array | undefined): Uint8Array {
  if (data === undefined) return encodeProtobuf([1, type], [2, crc]);
  return encodeProtobuf([1, type], [2, crc], [3, data]);
}

/** Records are padded to a multiple of eight bytes. The top byte of the length holds the padding size. */
function framed(bytes: Uint8Array): Uint8Array {
  const padding = (8 - (bytes.length % 8)) % 8;
  const frame = Buffer.allocUnsafe(8 + bytes.length + padding).fill(0);
  frame.writeUInt32LE(bytes.length);
  if (padding > 0) frame[7] = 0x80 | padding;
  frame.set(bytes, 8);
  return frame;
}

/** A protobuf message of varints and byte strings. */
export function encodeProtobuf(
  ...fields: readonly (readonly [number: number, value: number | bigint | Uint8Array])[]
): Uint8Array {
  const bytes: number[] = [];
  for (const [number, value] of fields) {
    if (typeof value === 'object') {
      appendVarint(bytes, (number << 3) | 2);
      appendVarint(bytes, value.length);
      for (const byte of value) bytes.push(byte);
    } else {
      appendVarint(bytes, number << 3);
      appendVarint(bytes, value);
    }
  }
  return Buffer.from(bytes);
}

/** A number must fit into 32 bits. Numbers are much faster than BigInts, which only the IDs need. */
function appendVarint(bytes: number[], value: number | bigint): void {
  let left = value;
  for (; typeof left === 'bigint' && left > 0xffff_ffffn; left >>= 7n)
    bytes.push(Number(left & 0x7fn) | 0x80);
  let small = Number(left);
  for (; small > 0x7f; small >>>= 7) bytes.push((small & 0x7f) | 0x80);
  bytes.push(small);
}

function crc32c(bytes: Uint8Array, seed: number): number {
  let crc = ~seed;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f6_3b78 : crc >>> 1;
  }
  return ~crc >>> 0;
}
