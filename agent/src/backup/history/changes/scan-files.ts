/** Reads the key history from the member's database, and then from ever older replays of the archive. */

import {
  contiguousSegmentsAfter,
  type EtcdConnection,
  isCompaction,
  type LogSegment,
  logExtent,
  type ReadAt,
  type SegmentName,
} from '@etcd-agent/etcd';
import { withFileReader } from '@etcd-agent/platform';
import { databasePath } from '../../../member/data/read-database.js';
import { type BaseSnapshot, readSegments } from '../archive/layout.js';
import { type ReplayOptions, replayLog } from '../replay/replay.js';

export interface HistoryFiles {
  readonly history: string;
  /** Null if a restore has abandoned the history, so that only the archive has it. */
  readonly dataDir: string | null;
  readonly member?: EtcdConnection | undefined;
  readonly logDir: string;
  readonly timelineDir: string;
  /** If set, the search continues in the archive. */
  readonly archive?: { readonly options: ReplayOptions; readonly bases: readonly BaseSnapshot[] };
}

export interface Bounds {
  readonly after: number;
  readonly until: number;
}

/** Scans ever older files, for as long as `scan` returns the revision up to which changes are still needed. */
export async function scanFiles(
  { dataDir, member, logDir, history, archive }: HistoryFiles,
  segments: readonly SegmentName[],
  { after, until }: Bounds,
  scan: (readAt: ReadAt, until: number, member?: EtcdConnection) => Promise<number | undefined>,
): Promise<number | undefined> {
  let floor =
    dataDir === null
      ? Math.min(until, archiveEnd(archive!.bases, segments))
      : await withFileReader(databasePath(dataDir), (readAt) => scan(readAt, until, member));
  for (const base of archive?.bases.toReversed() ?? []) {
    if (floor === undefined || floor <= after) break;
    const chain = contiguousSegmentsAfter(segments, base.index);
    let path = base.file;
    if (base.revision < floor) {
      if ((chain.at(-1)?.revision ?? 0) < floor) break;
      const log = withoutCompactions(readSegments(logDir, history, chain));
      ({ path } = await replayLog(archive!.options, base, log, { revision: floor, index: 0 }));
    }
    floor = await withFileReader(path, (readAt) => scan(readAt, floor!));
  }
  return floor;
}

function archiveEnd(bases: readonly BaseSnapshot[], segments: readonly SegmentName[]): number {
  return Math.max(...bases.map((base) => logExtent(segments, base.index, base).until.revision));
}

async function* withoutCompactions(segments: AsyncIterable<LogSegment>): AsyncGenerator<LogSegment> {
  for await (const segment of segments)
    yield { ...segment, entries: segment.entries.filter(({ data }) => !isCompaction(data)) };
}
