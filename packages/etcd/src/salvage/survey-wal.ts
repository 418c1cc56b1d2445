/** Finds everything that is readable in a WAL, and reads the pieces that a plan selects. */

import { changesData } from '../disk/raft-request.js';
import { isWalSegment } from '../disk/wal.js';
import { type RaftEntry, readEntry, type WalFiles } from '../disk/wal-entries.js';
import { walRecordType } from '../disk/wal-record.js';
import type { LogEntry, LogSegment } from '../history/segment.js';
import { firstIndexOf } from '../history/wal-ranges.js';
import { clusterIdFromUint64 } from '../ids.js';
import { MalformedDataError, ProtobufMessage } from '../protobuf.js';
import type { LogDamage, LogPiece, LogPosition, LogSurvey } from './sources.js';
import { type LocatedRun, termAt, WalRuns, type WalSpan } from './wal-runs.js';
import { type ScannedRecord, WalScanner } from './wal-scanner.js';

export interface SurveyedWal {
  readonly survey: LogSurvey;
  /** Yields the entries that change data. Throws {@link MalformedDataError} if the WAL no longer has the piece. */
  read(piece: Pick<LogPiece, 'after' | 'last' | 'term'>, history: string): AsyncGenerator<LogSegment>;
}

/** The end of a file before etcd cut it off. */
interface OriginalEnd {
  readonly committed: number;
  readonly term: number;
}

/** A survey lists at most this many runs and damaged parts, and omits the oldest. */
const listedMax = 256;
const normalEntry = 0;
const segmentBytes = 2 * 1024 ** 2;

/** etcd begins the next file as soon as one has this size. */
const fullFileBytes = 64_000_000;

/** Before etcd cuts off a WAL file at a torn record, it saves a copy under such a name. */
export function isBrokenSegment(name: string): boolean {
  return name.endsWith('.broken') && isWalSegment(name.slice(0, -'.broken'.length));
}

/**
 * Damage never throws, but errors from `files` are propagated.
 * @param broken the directory's files for which `isBrokenSegment` is true
 * @param onEntry receives each readable entry, in the order of the files
 */
export async function surveyWal(
  files: WalFiles,
  broken: readonly string[] = [],
  onEntry?: (entry: RaftEntry) => void,
): Promise<SurveyedWal> {
  const originals: OriginalEnd[] = [];
  for (const file of broken) originals.push(await originalEnd(files, file));
  const surveyor = new WalSurveyor(originals, onEntry);
  for (const file of await files.segments()) {
    const scanner = new WalScanner(files, file);
    await surveyor.addFile(file, scanner);
    const offset = scanner.writtenBytes;
    // A running etcd may have added the next file meanwhile.
    if (offset >= fullFileBytes && file === (await files.segments()).at(-1))
      surveyor.addDamage({ file, offset, bytes: 0 });
  }
  const { runs, ...survey } = surveyor.finish();
  return {
    survey: { ...survey, runs: runs.map(({ spans: _spans, ...run }) => run) },
    read: (piece, history) => readPiece(files, runs, piece, history),
  };
}

async function originalEnd(files: WalFiles, file: string): Promise<OriginalEnd> {
  const surveyor = new WalSurveyor([]);
  await surveyor.addFile(file, new WalScanner(files, file));
  const { knownIndex, runs } = surveyor.finish();
  return { committed: knownIndex, term: runs.at(-1)?.terms.at(-1)?.term ?? Number.POSITIVE_INFINITY };
}

class WalSurveyor {
  private readonly log = new WalRuns();
  private readonly clusterIds = new Set<string>();
  private readonly damage: LogDamage[] = [];
  private knownIndex: number;
  private hasDamagedEnd = false;
  private isRestored = false;
  /** The last entry with a request. */
  private lastRequest: LogPosition | undefined;
  private droppedAt: number | undefined;
  private previous: ScannedRecord | undefined;

  constructor(
    private readonly originals: readonly OriginalEnd[],
    private readonly onEntry?: (entry: RaftEntry) => void,
  ) {
    this.knownIndex = Math.max(0, ...originals.map(({ committed }) => committed));
  }

  async addFile(file: string, scanner: WalScanner): Promise<void> {
    let offset = 0;
    for await (const records of scanner.read())
      for (const record of records) {
        const bytes = record.start.offset - offset;
        const breaksChain = record.type === walRecordType.crc && record.crc !== (this.previous ?? record).crc;
        if (bytes > 0 || (breaksChain && !this.hasDamagedEnd)) this.addDamage({ file, offset, bytes });
        if (this.addRecord(record, file)) offset = record.end;
      }
    const bytes = scanner.writtenBytes - offset;
    if (bytes > 0 || offset === 0) this.addDamage({ file, offset, bytes });
    // Without a later entry, nothing can have replaced those that the file's name counts.
    if (this.hasDamagedEnd) this.knownIndex = Math.max(this.knownIndex, firstIndexOf(file) - 1);
  }

  finish(): Omit<LogSurvey, 'runs'> & { readonly runs: readonly LocatedRun[] } {
    this.log.interrupt();
    const [first] = this.log.runs;
    return {
      kind: 'wal',
      clusterIds: [...this.clusterIds],
      runs: this.log.runs.slice(-listedMax),
      damage: this.damage.slice(-listedMax),
      knownIndex: this.knownIndex,
      hasDamagedEnd: this.hasDamagedEnd,
      // A restore writes its snapshot record before the first election.
      startsEmpty: first?.after === 0 && first.terms.length > 1 && !this.isRestored,
      ...(this.droppedAt !== undefined && { droppedAt: this.droppedAt }),
    };
  }

  addDamage(damage: LogDamage): void {
    const last = this.damage.at(-1);
    if (last?.file === damage.file && last.offset === damage.offset) this.damage.pop();
    this.damage.push(damage);
    this.hasDamagedEnd = true;
    this.log.interrupt();
  }

  /** The checksum does not cover the type, so this returns false unless the record has the shape of its type. */
  private addRecord(record: ScannedRecord, file: string): boolean {
    try {
      if (record.type === walRecordType.entry) this.addEntry(readEntry(record.data), file, record);
      else if (!this.addFields(record.type, new ProtobufMessage(record.data))) return false;
    } catch (error) {
      if (error instanceof MalformedDataError) return false;
      throw error;
    }
    this.previous = record;
    return true;
  }

  /** A lone member reuses the indexes that etcd cut off, but its database has the original entries and skips these. */
  private addEntry(entry: RaftEntry, file: string, { start }: ScannedRecord): void {
    if (this.originals.some(({ committed, term }) => entry.index <= committed && entry.term > term)) {
      if (!this.hasDamagedEnd) this.addDamage({ file, offset: start.offset, bytes: 0 });
      return;
    }
    this.noteReplacement(entry);
    this.log.addEntry(entry, file, start);
    this.hasDamagedEnd = false;
    this.onEntry?.(entry);
  }

  /** A leader begins its term with an empty entry, so only `--force-new-cluster` replaces a request with a member change. */
  private noteReplacement({ index, term, type, data }: RaftEntry): void {
    if (this.lastRequest !== undefined && index <= this.lastRequest.index) {
      if (type !== normalEntry && term >= this.lastRequest.term) this.droppedAt = index;
      this.lastRequest = undefined;
    }
    if (type === normalEntry && data.length > 0) this.lastRequest = { index, term };
  }

  private addFields(type: number, fields: ProtobufMessage): boolean {
    const isHeader = this.previous?.type === walRecordType.crc;
    if (type === walRecordType.metadata && isHeader && !fields.flag(3)) {
      this.clusterIds.add(clusterIdFromUint64(fields.uint64(2)));
    } else if (!Number.isSafeInteger(fields.number(1)) || fields.bytes(4).length > 0) {
      return false;
    } else if (type === walRecordType.state && fields.flag(1)) {
      this.log.commit(fields.number(3));
      this.knownIndex = Math.max(this.knownIndex, fields.number(3));
    } else if (type === walRecordType.snapshot && !fields.flag(3)) {
      this.log.addSnapshot({ index: fields.number(1), term: fields.number(2) });
      this.knownIndex = Math.max(this.knownIndex, fields.number(1));
      this.isRestored ||= fields.number(2) === 1;
    } else return type === walRecordType.crc;
    return true;
  }
}

async function* readPiece(
  files: WalFiles,
  runs: readonly LocatedRun[],
  piece: Pick<LogPiece, 'after' | 'last' | 'term'>,
  history: string,
): AsyncGenerator<LogSegment> {
  const run = runs.findLast((each) => each.after <= piece.after && termAt(each, piece.last) === piece.term);
  if (run === undefined)
    throw new MalformedDataError(`the WAL no longer has raft entries ${piece.after + 1} to ${piece.last}`);
  let { after } = piece;
  let entries: LogEntry[] = [];
  let bytes = 0;
  for (const span of run.spans.filter(({ last }) => last > piece.after))
    for await (const batch of readSpan(files, span))
      for (const entry of batch.filter(({ index }) => index > piece.after)) {
        if (changesData(entry)) entries.push(entry);
        bytes += entry.data.length;
        if (bytes < segmentBytes && entry.index < piece.last) continue;
        yield { history, after, last: entry.index, samples: [], entries };
        if (entry.index === piece.last) return;
        after = entry.index;
        entries = [];
        bytes = 0;
      }
}

async function* readSpan(files: WalFiles, span: WalSpan): AsyncGenerator<readonly RaftEntry[]> {
  let { after } = span;
  for await (const records of new WalScanner(files, span.file, span.start).read()) {
    const entries = records
      .filter(({ type }) => type === walRecordType.entry)
      .slice(0, span.last - after)
      .map(({ data }) => readEntry(data));
    if (entries.some(({ index, term }, at) => index !== after + 1 + at || term !== span.term)) break;
    yield entries;
    after += entries.length;
    if (after === span.last) return;
  }
  throw new MalformedDataError(`${span.file} changed while it was being read`);
}
