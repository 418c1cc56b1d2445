/** Finds everything that is readable in a WAL, and reads the pieces that a plan selects. */

import { changesData } from '../disk/raft-request.js';
import { type RaftEntry, readEntry, type WalFiles } from '../disk/wal-entries.js';
import { walRecordType } from '../disk/wal-record.js';
import type { LogEntry, LogSegment } from '../history/segment.js';
import { firstIndexOf } from '../history/wal-ranges.js';
import { clusterIdFromUint64 } from '../ids.js';
import { MalformedDataError, ProtobufMessage } from '../protobuf.js';
import type { LogDamage, LogPiece, LogSurvey } from './sources.js';
import { type LocatedRun, termAt, WalRuns, type WalSpan } from './wal-runs.js';
import { type ScannedRecord, WalScanner } from './wal-scanner.js';

export interface SurveyedWal {
  readonly survey: LogSurvey;
  /** Yields the entries that change data. Throws {@link MalformedDataError} if the WAL no longer has the piece. */
  read(piece: Pick<LogPiece, 'after' | 'last' | 'term'>, history: string): AsyncGenerator<LogSegment>;
}

/** A survey lists at most this many runs and damaged parts, and omits the oldest. */
const listedMax = 256;
const segmentBytes = 2 * 1024 ** 2;

/** Damage never throws, but errors from `files` are propagated. */
export async function surveyWal(files: WalFiles): Promise<SurveyedWal> {
  const surveyor = new WalSurveyor();
  for (const file of await files.segments()) await surveyor.addFile(file, new WalScanner(files, file));
  const { runs, ...survey } = surveyor.finish();
  return {
    survey: { ...survey, runs: runs.map(({ spans: _spans, ...run }) => run) },
    read: (piece, history) => readPiece(files, runs, piece, history),
  };
}

class WalSurveyor {
  private readonly log = new WalRuns();
  private readonly clusterIds = new Set<string>();
  private readonly damage: LogDamage[] = [];
  private knownIndex = 0;
  private hasDamagedEnd = false;
  private isRestored = false;
  private previous: ScannedRecord | undefined;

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
    };
  }

  private addDamage(damage: LogDamage): void {
    const last = this.damage.at(-1);
    if (last?.file === damage.file && last.offset === damage.offset) this.damage.pop();
    this.damage.push(damage);
    this.hasDamagedEnd = true;
    this.log.interrupt();
  }

  /** The checksum does not cover the type, so this returns false unless the record has the shape of its type. */
  private addRecord(record: ScannedRecord, file: string): boolean {
    try {
      if (record.type === walRecordType.entry) {
        this.log.addEntry(readEntry(record.data), file, record.start);
        this.hasDamagedEnd = false;
      } else if (!this.addFields(record.type, new ProtobufMessage(record.data))) return false;
    } catch (error) {
      if (error instanceof MalformedDataError) return false;
      throw error;
    }
    this.previous = record;
    return true;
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
