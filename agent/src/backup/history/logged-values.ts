/** The history worker's job that searches the WAL and the archive for the puts that wrote certain values. */
import {
  type LogSegment,
  MalformedDataError,
  possibleWrites,
  type SegmentName,
  WalEntryReader,
  writeMatcher,
  type ZeroedRecord,
  zeroedRecordId,
} from '@etcd-agent/etcd';
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import { walFiles } from '../../member/data/wal-files.js';
import { listSegments, readSegments } from './archive/layout.js';

interface LoggedValuesJob {
  readonly records: readonly ZeroedRecord[];
  readonly walDir: string;
  readonly logDir: string | null;
  readonly history: string;
}

type Batches = AsyncGenerator<LogSegment['entries']>;

/** Returns the IDs of the records that the log has. An unreadable part of the log confirms nothing. */
export async function loggedValues(job: LoggedValuesJob): Promise<string[]> {
  const logged = new Set<string>();
  const match = writeMatcher(job.records);
  const search = async (batches: Batches): Promise<void> => {
    for await (const entries of batches) {
      for (const record of entries.flatMap(possibleWrites).flatMap(match)) logged.add(zeroedRecordId(record));
      if (logged.size === job.records.length) return;
    }
  };
  for (const batches of [readWal(job), readArchive(job)])
    await search(batches).catch(ignoreErrors(FileError, MalformedDataError));
  return [...logged];
}

async function* readWal({ walDir }: LoggedValuesJob): Batches {
  const files = walFiles(walDir);
  const [first] = await files.segments();
  if (first === undefined) return;
  const reader = new WalEntryReader(files, first);
  yield* reader.read();
  yield reader.uncommitted;
}

async function* readArchive({ logDir, history, records }: LoggedValuesJob): Batches {
  if (logDir === null) return;
  const all = await listSegments(logDir, history);
  const names = new Set(records.flatMap(({ revision }) => segmentsAround(all, revision)));
  for await (const { entries } of readSegments(logDir, history, [...names])) yield entries;
}

/** A segment's name has the last revision that was sampled, and its entries can reach further. */
function segmentsAround(all: readonly SegmentName[], revision: number): SegmentName[] {
  const before = all.findLastIndex((name) => name.revision < revision);
  const first = all.findIndex((name) => name.revision === all[before]?.revision);
  return all.slice(Math.max(0, first), before + 2);
}
