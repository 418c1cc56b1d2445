/**
 * WAL marks detect a write-ahead log that was replaced or rolled back. A mark consists of an offset near the end of the
 * WAL and the bytes at that offset. The WAL is append-only, so those bytes never change, and an older copy does not
 * contain them. Record checksums are chained, so if the bytes match, the earlier records match too.
 *
 * A shell script checks the mark before each etcd start (etcd-unit.sh). The mark is stored on one line:
 * `<member> <device>:<data directory inode> <segment> <offset> <space-separated hex bytes>`.
 * The segment checksum and etcd's PID are stored on separate lines.
 */
import { join } from 'node:path';
import type { Files } from '../files/files.js';
import { type EtcdUnit, walDirectory } from './service-manager.js';
import { WalChecksum } from './wal-checksum.js';

export interface WalMark {
  /** Identifies the member that owns the WAL. The caller chooses the format. */
  readonly member: string;
  /** `<device>:<inode>` of the data directory. */
  readonly directory: string;
  readonly segment: string;
  readonly offset: number;
  /** The bytes at `offset`, in hex as printed by `od -An -tx1`. */
  readonly bytes: string;
  /** SHA-1 of the WAL segment from its start to the marked position (see wal-checksum.ts). Format 1 lacks this field. */
  readonly sum?: string;
  /** PID of the etcd process that was writing the WAL when this position was recorded. Format 1 lacks this field. */
  readonly pid?: number;
}

type WalLocation = Pick<EtcdUnit, 'dataDir' | 'walDir'>;

/**
 * Maximum number of WAL bytes to store in a WalMark. The pre-start script reads these bytes with `od`, and 16 bytes fit
 * on one line of output.
 */
const markBytesMax = 16;
/**
 * Page size used when searching for the end of the WAL. An all-zero page is assumed to be unwritten. If such a page
 * does hold data, the search just returns an earlier offset than the true end.
 */
const pageBytes = 64 * 1024;

export function walMarkLine({ member, directory, segment, offset, bytes }: WalMark): string {
  return `${member} ${directory} ${segment} ${offset} ${bytes}`;
}

/** Parses a line written by `walMarkLine`. Returns undefined if it is invalid. */
export function parseWalMark(line: string): WalMark | undefined {
  const match = /^(\S+) (\d+:\d+) (\S+\.wal) (\d+) ([0-9a-f]{2}(?: [0-9a-f]{2})*)$/.exec(line);
  if (match === null) return undefined;
  const [member, directory, segment, offset, bytes] = match.slice(1) as [
    string,
    string,
    string,
    string,
    string,
  ];
  return { member, directory, segment, offset: Number(offset), bytes };
}

/**
 * Returns a WalMark for the current end of the WAL, or undefined if the WAL is empty. To avoid rereading data, pass the
 * previous result as `known` and the running checksum as `sum`.
 */
export async function readWalMark(
  files: Files,
  location: WalLocation,
  member: string,
  known?: WalMark,
  sum: WalChecksum = new WalChecksum(),
): Promise<WalMark | undefined> {
  const walDir = walDirectory(location);
  const segments = await walSegments(files, walDir);
  for (const segment of segments.slice(-2).reverse()) {
    const path = join(walDir, segment);
    const end = await writtenEnd(files, path, known?.segment === segment ? known.offset : 0);
    // Fall back to the previous segment if the newest one was just created and is still empty.
    if (end === 0) continue;
    const offset = Math.max(0, end - markBytesMax);
    const bytes = hex(await files.readRange(path, offset, end - offset));
    const directory = await identityOf(files, location.dataDir);
    return { member, directory, segment, offset, bytes, sum: await sum.upTo(files, path, offset) };
  }
  return undefined;
}

/**
 * Whether the WAL still contains the bytes recorded in `mark`. Also returns true if etcd has since created newer
 * segments and purged the one that `mark` refers to.
 */
export async function hasWalMark(files: Files, location: WalLocation, mark: WalMark): Promise<boolean> {
  const walDir = walDirectory(location);
  const segments = await walSegments(files, walDir);
  if (segments[0] !== undefined && mark.segment < segments[0]) return true;
  if (!segments.includes(mark.segment)) return false;
  const length = mark.bytes.split(' ').length;
  return hex(await files.readRange(join(walDir, mark.segment), mark.offset, length)) === mark.bytes;
}

/**
 * Verifies the checksum of the WAL segment up to the position in `mark`. This is needed because etcd 3.6 and earlier
 * can mistake corruption in the newest segment for the end of the log. Older segments are skipped, because etcd detects
 * corruption in them.
 */
export async function walChecksumMatches(
  files: Files,
  location: WalLocation,
  mark: WalMark,
  sum: WalChecksum = new WalChecksum(),
): Promise<boolean> {
  const walDir = walDirectory(location);
  // There is nothing to verify if the mark is of format 1, which has no checksum, or etcd has already purged the segment.
  const isOldFormat = mark.sum === undefined;
  if (isOldFormat || !(await walSegments(files, walDir)).includes(mark.segment)) return true;
  return (await sum.upTo(files, join(walDir, mark.segment), mark.offset)) === mark.sum;
}

/** Whether the data directory has the device and inode recorded in `mark`, and its WAL contains the recorded bytes. */
export async function dataDirMatchesMark(
  files: Files,
  location: WalLocation,
  mark: WalMark,
): Promise<boolean> {
  return (
    (await identityOf(files, location.dataDir)) === mark.directory &&
    (await hasWalMark(files, location, mark))
  );
}

export async function walSegments(files: Files, walDir: string): Promise<readonly string[]> {
  return (await files.list(walDir)).filter((name) => name.endsWith('.wal') && !name.startsWith('.'));
}

async function identityOf(files: Files, dataDir: string): Promise<string> {
  const status = await files.stat(dataDir);
  return 'ino' in status ? `${status.dev}:${status.ino}` : status.kind;
}

/** Finds the end of the written data in a zero-padded segment. `from` must be within the written data. */
async function writtenEnd(files: Files, path: string, from: number): Promise<number> {
  const status = await files.stat(path);
  const pages = 'size' in status ? Math.ceil(status.size / pageBytes) : 0;
  const buffer = Buffer.allocUnsafe(pageBytes);
  const endIn = async (page: number) => {
    const last = lastWritten(await files.readRange(path, page * pageBytes, pageBytes, buffer));
    return last === undefined ? undefined : page * pageBytes + last + 1;
  };
  let written = Math.floor(from / pageBytes);
  let end = (await endIn(written)) ?? 0;
  // Find the last written page with an exponential search followed by a binary search. This takes only a few reads even
  // for a full segment, and just two if the WAL has barely grown.
  let unwritten = pages;
  for (let step = 1; written + step < unwritten; step *= 2) {
    const found = await endIn(written + step);
    if (found === undefined) unwritten = written + step;
    else {
      written = written + step;
      end = found;
    }
  }
  while (unwritten - written > 1) {
    const middle = Math.floor((written + unwritten) / 2);
    const found = await endIn(middle);
    if (found === undefined) unwritten = middle;
    else {
      written = middle;
      end = found;
    }
  }
  return end;
}

const zeros = Buffer.alloc(pageBytes);

/**
 * Returns the index of the last non-zero byte. Uses a binary search with native buffer comparisons, which are about
 * 1,000 times faster than a JavaScript loop.
 */
function lastWritten(bytes: Uint8Array): number | undefined {
  const isEmpty = (from: number, to: number) => zeros.compare(bytes, from, to, 0, to - from) === 0;
  let from = 0;
  let to = bytes.length;
  if (isEmpty(from, to)) return undefined;
  while (to - from > 1) {
    const middle = Math.floor((from + to) / 2);
    if (isEmpty(middle, to)) to = middle;
    else from = middle;
  }
  return from;
}

function hex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(' ');
}
