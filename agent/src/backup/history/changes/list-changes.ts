/** Lists key changes from the member's database, and then from ever older replays of the archive. */

import {
  allocatedBytes,
  applicationKeyRanges,
  compactedRevision,
  contiguousSegmentsAfter,
  decodeLatin1,
  type EtcdConnection,
  isCompaction,
  isInRange,
  type KeyRange,
  kubernetes,
  type LogEntry,
  type LogSegment,
  logExtent,
  prefixRange,
  type ReadAt,
  type RevisionSample,
  readRaftRequest,
  revisionSamplesAround,
  type SegmentName,
  type StoredChange,
  scanStoredChanges,
  WalEntryReader,
} from '@etcd-agent/etcd';
import { withFileReader } from '@etcd-agent/platform';
import type { AgentMethods, KeyChange, RpcParams, RpcResult } from '@etcd-agent/protocol';
import { databasePath } from '../../../member/data/read-database.js';
import { walFiles } from '../../../member/data/wal-files.js';
import { walPathOf } from '../../../member/data/wal-links.js';
import { type BaseSnapshot, listSegments, readSegments, readTimeline } from '../archive/layout.js';
import { type ReplayOptions, replayLog } from '../replay/replay.js';
import { LeaseCounter } from './lease-counter.js';
import { ChangeAuthors } from './plan/authors.js';
import { describeCascadingDelete, withCascadingDeletes } from './plan/cascade-rows.js';
import { ChangeList, describeChangeRow } from './plan/change-list.js';
import { areRevisionsFarApart } from './plan/delete-run.js';

export interface ListChangesJob extends RpcParams<AgentMethods, 'history.changes'> {
  /** Lists Kubernetes changes like any others, for older coordinators. */
  readonly isUnfiltered?: boolean;
  readonly history: string;
  /** Null if a restore has abandoned the history, so that only the archive has it. */
  readonly dataDir: string | null;
  readonly member?: EtcdConnection | undefined;
  readonly logDir: string;
  readonly timelineDir: string;
  /** If set, the search continues in the archive. */
  readonly archive?: { readonly options: ReplayOptions; readonly bases: readonly BaseSnapshot[] };
}

interface Bounds {
  readonly after: number;
  readonly until: number;
}

interface Listing {
  readonly list: ChangeList;
  readonly ranges: readonly KeyRange[];
  readonly filter: kubernetes.LogFilter | undefined;
}

/** A worker's result must stay below 1 MiB. */
const resultBytesMax = 900 * 1024;

export async function listChanges(job: ListChangesJob): Promise<RpcResult<AgentMethods, 'history.changes'>> {
  const { deletion } = job;
  const [samples, segments] = await Promise.all([
    readTimeline(job.timelineDir, job.history),
    listSegments(job.logDir, job.history),
  ]);
  const { after, until } = revisionBounds(job, samples);
  const prefix = Buffer.from(job.prefix, 'base64');
  const ranges = applicationKeyRanges([prefixRange(prefix)]);
  const list = new ChangeList(job.limit, samples);
  const filter = new kubernetes.LogFilter(
    decodeLatin1(prefix),
    (...pair) => areRevisionsFarApart(samples, ...pair),
    deletion?.root,
  );
  const floor = await scanFiles(job, segments, { after, until }, async (readAt, last, member) => {
    if (!job.isUnfiltered) await filter.read(readAt);
    if (deletion === undefined)
      return addChanges(
        { list, ranges, filter: job.isUnfiltered ? undefined : filter },
        readAt,
        { after, until: last },
        member,
      );
    return filter.find(deletion.revision)?.isComplete
      ? undefined
      : Math.min(last, await compactedRevision(readAt));
  });

  const authors = new ChangeAuthors(list.finish(), samples);
  if (deletion === undefined) await readRequests(job, segments, authors);
  const { rows, more } = list.summarize(authors);
  const cascades = deletion ? [filter.find(deletion.revision) ?? []].flat() : filter.listedCascades();
  const described = withCascadingDeletes(
    rows.map((row) => describeChangeRow(row, prefix.length, job.values)),
    cascades.map((cascade) => describeCascadingDelete(cascade, deletion !== undefined)),
    more,
  );
  const timeOf = (revision: number) => {
    const before = revisionSamplesAround(samples, revision)?.[0];
    return before === undefined ? null : new Date(before.atMs).toISOString();
  };
  const changes: KeyChange[] = [];
  let bytes = 0;
  for (const row of described.slice(0, job.limit)) {
    const change = { ...row, at: timeOf(row.revision) };
    bytes += Buffer.byteLength(JSON.stringify(change));
    if (bytes <= resultBytesMax) changes.unshift(change);
  }
  return {
    changes,
    more: more || changes.length < described.length,
    historyAfter: floor === undefined || floor <= after ? null : { revision: floor, at: timeOf(floor) },
    compacted:
      job.dataDir === null ? null : await withFileReader(databasePath(job.dataDir), compactedRevision),
    omitsRoutine: filter.hasFoundRoutine,
  };
}

/** Scans ever older files, for as long as `scan` returns the revision up to which changes are still needed. */
async function scanFiles(
  { dataDir, member, logDir, history, archive }: ListChangesJob,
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

/** Rounds both times outward, so that no change between them is missed. Revision 1 is the empty database. */
function revisionBounds({ since, until }: ListChangesJob, samples: readonly RevisionSample[]): Bounds {
  const from =
    since &&
    ('revision' in since ? since.revision - 1 : samples.findLast(({ atMs }) => atMs <= since.atMs)?.revision);
  const to =
    until &&
    ('revision' in until ? until.revision : samples.find(({ atMs }) => atMs >= until.atMs)?.revision);
  return { after: Math.max(1, from ?? 1), until: to ?? Number.MAX_SAFE_INTEGER };
}

/** Returns the revision after which the file's history is complete, or undefined if no older change is needed. */
async function addChanges(
  { list, ranges, filter }: Listing,
  readAt: ReadAt,
  { after, until }: Bounds,
  member: EtcdConnection | undefined,
): Promise<number | undefined> {
  const isSelected = (change: StoredChange) =>
    ranges.some((range) => isInRange(change.key, range)) && !filter?.isRoutine(change);
  const leases = new LeaseCounter(readAt, isSelected, member, await allocatedBytes(readAt));
  return scanStoredChanges(readAt, until, async (change) => {
    if (change.revision <= after) return false;
    if (!isSelected(change)) return true;
    if (filter?.absorbs(change)) {
      list.addBoundary();
      return true;
    }
    return list.add(change, change.operation === 'delete' ? await leases.at(change.revision) : 0);
  }).finally(() => leases.close());
}

async function* withoutCompactions(segments: AsyncIterable<LogSegment>): AsyncGenerator<LogSegment> {
  for await (const segment of segments)
    yield { ...segment, entries: segment.entries.filter(({ data }) => !isCompaction(data)) };
}

/** A file that is damaged or was just purged only leaves some users unknown. */
async function readRequests(
  { dataDir, logDir, history }: ListChangesJob,
  segments: readonly SegmentName[],
  authors: ChangeAuthors,
): Promise<void> {
  const add = ({ index, data }: LogEntry) => {
    if (!authors.needs({ after: index - 1, last: index })) return;
    const request = readRaftRequest({ type: 0, data }, 'bothBranches');
    if (request !== undefined) authors.add(index, request);
  };
  const fromArchive = async () => {
    for await (const { entries } of readSegments(
      logDir,
      history,
      segments.filter((name) => authors.needs(name)),
    ))
      for (const entry of entries) add(entry);
  };
  const fromWal = async () => {
    if (dataDir === null) return;
    const files = walFiles(walPathOf(dataDir));
    const names = await files.segments();
    const first = names.findLast(
      (name) => !authors.needs({ after: 0, last: Number.parseInt(name.slice(17, 33), 16) - 1 }),
    );
    const reader = new WalEntryReader(files, first ?? names[0]!);
    for await (const entries of reader.read()) {
      for (const entry of entries) add(entry);
      if (!authors.needs({ after: entries.at(-1)!.index, last: Number.POSITIVE_INFINITY })) return;
    }
    for (const entry of reader.uncommitted) add(entry);
  };
  await Promise.allSettled([fromArchive(), fromWal()]);
}
