/** The history worker's job that lists key changes. */

import {
  allocatedBytes,
  applicationKeyRanges,
  compactedRevision,
  decodeLatin1,
  type EtcdConnection,
  isInRange,
  type KeyRange,
  kubernetes,
  type LogEntry,
  prefixRange,
  type ReadAt,
  type RevisionSample,
  readRaftRequest,
  readWalRanges,
  revisionSamplesAround,
  type ScanProgress,
  type SegmentName,
  type StoredChange,
  scanStoredChanges,
} from '@etcd-agent/etcd';
import { withFileReader } from '@etcd-agent/platform';
import type { AgentMethods, KeyChange, RpcParams, RpcResult } from '@etcd-agent/protocol';
import { databasePath } from '../../../member/data/read-database.js';
import { walFiles } from '../../../member/data/wal-files.js';
import { walPathOf } from '../../../member/data/wal-links.js';
import { listSegments, readSegments, readTimeline } from '../archive/layout.js';
import { LeaseCounter } from './lease-counter.js';
import { ChangeAuthors } from './plan/authors.js';
import {
  describeCascadingDelete,
  describeDeletion,
  rootNamesBytesMax,
  summarizeDeletion,
  withCascadingDeletes,
} from './plan/cascade-rows.js';
import { ChangeList, describeChangeRow } from './plan/change-list.js';
import { areRevisionsFarApart } from './plan/delete-run.js';
import { type Bounds, type HistoryFiles, scanFiles } from './scan-files.js';

export interface ListChangesJob
  extends Omit<RpcParams<AgentMethods, 'history.changes'>, 'history'>,
    HistoryFiles {
  /** Lets the search stop some way beyond a delete, even if the list is not full. */
  readonly isQuick: boolean;
}

interface Listing {
  readonly list: ChangeList;
  readonly ranges: readonly KeyRange[];
  readonly filter: kubernetes.LogFilter;
  readonly isQuick: boolean;
  /** Set if a quick search has left older changes unread. */
  hasStoppedEarly: boolean;
}

/** A worker's result must stay below 1 MiB. */
const resultBytesMax = 900 * 1024;
const earlierDeletionsMax = 20;

export async function listChanges(job: ListChangesJob): Promise<RpcResult<AgentMethods, 'history.changes'>> {
  const { deletion, isQuick } = job;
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
  const listing: Listing = { list, ranges, filter, isQuick, hasStoppedEarly: false };
  let isListFull = false;
  const floor = await scanFiles(job, segments, { after, until }, async (readAt, last, member) => {
    await filter.open(readAt);
    if (!isQuick) await filter.readPast(readAt, 0);
    if (deletion === undefined) {
      const older = isListFull
        ? undefined
        : await addChanges(listing, readAt, { after, until: last }, member);
      if (older !== undefined) return older;
      isListFull = true;
      // A busy Kubernetes cluster fills the list within seconds, so the search for deletions continues.
      if (!filter.isKubernetes || byUsers(filter.deletions(after, until)).length >= job.limit)
        return undefined;
    } else if (filter.find(deletion.revision)?.isComplete) return undefined;
    return Math.min(last, await compactedRevision(readAt));
  });

  const deletions =
    deletion === undefined
      ? newestDeletions(filter.deletions(after, until), job.limit).map(summarizeDeletion)
      : [];
  const authors = new ChangeAuthors([...list.finish(), ...deletions.map(({ row }) => row)], samples);
  if (deletion === undefined) await readRequests(job, segments, authors);
  const { rows, more } = list.summarize(authors);
  const cascade = deletion && filter.find(deletion.revision);
  const grouped =
    cascade === undefined
      ? deletions.map((each) => describeDeletion(each, authors, filter))
      : [describeCascadingDelete(cascade, true)];
  const described = withCascadingDeletes(
    rows.map((row) => describeChangeRow(row, prefix.length, job.values)),
    grouped,
    more,
  );
  const timeOf = (revision: number) => {
    const before = revisionSamplesAround(samples, revision)?.[0];
    return before === undefined ? null : new Date(before.atMs).toISOString();
  };
  const changes: KeyChange[] = [];
  let bytes = Math.min(deletions.length, earlierDeletionsMax) * rootNamesBytesMax;
  for (const row of described.slice(0, job.limit)) {
    const change = { ...row, at: timeOf(row.revision) };
    bytes += Buffer.byteLength(JSON.stringify(change));
    if (bytes <= resultBytesMax) changes.unshift(change);
  }
  const listed = described.slice(0, changes.length);
  const earlier = grouped.filter((row) => row.objects?.isRoutine === false && !listed.includes(row));
  return {
    changes,
    ...(deletion === undefined &&
      filter.isKubernetes && {
        earlierDeletions: earlier
          .slice(0, earlierDeletionsMax)
          .map((row) => ({ ...row, at: timeOf(row.revision) }))
          .reverse(),
      }),
    more: more || listing.hasStoppedEarly || changes.length < described.length,
    historyAfter: floor === undefined || floor <= after ? null : { revision: floor, at: timeOf(floor) },
    compacted:
      job.dataDir === null ? null : await withFileReader(databasePath(job.dataDir), compactedRevision),
    omitsRoutine: filter.hasFoundRoutine,
  };
}

/** Background deletions can fill the list, but do not displace the `earlierDeletions`. */
function newestDeletions(all: readonly kubernetes.Deletion[], limit: number): kubernetes.Deletion[] {
  return [...all.slice(0, limit + 1), ...byUsers(all.slice(limit + 1)).slice(0, earlierDeletionsMax)];
}

function byUsers(deletions: readonly kubernetes.Deletion[]): kubernetes.Deletion[] {
  return deletions.filter((each) => !kubernetes.isBackgroundDeletion(each));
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
  listing: Listing,
  readAt: ReadAt,
  { after, until }: Bounds,
  member: EtcdConnection | undefined,
): Promise<number | undefined> {
  const { list, ranges, filter, isQuick } = listing;
  const selects = (key: Uint8Array) => ranges.some((range) => isInRange(key, range));
  const hides = (change: StoredChange) => filter.isRoutine(change);
  const leases = new LeaseCounter(readAt, { selects, hides }, member, await allocatedBytes(readAt));
  const take = async (change: StoredChange) => {
    if (change.revision <= after) return false;
    if (hides(change)) return true;
    await filter.readPast(readAt, change.revision);
    if (filter.isPartOfDeletion(change)) {
      list.addBoundary();
      return true;
    }
    return list.add(change, change.operation === 'delete' ? await leases.at(change.revision) : 0);
  };
  const onProgress = (progress: ScanProgress) => {
    if (progress.revision <= after || !list.advance(progress)) return false;
    listing.hasStoppedEarly = isQuick && list.isFarBeyondDelete;
    return !listing.hasStoppedEarly;
  };
  return scanStoredChanges(readAt, until, take, { selects, onProgress }).finally(() => leases.close());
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
    await readWalRanges(walFiles(walPathOf(dataDir)), (range) => authors.needs(range), add);
  };
  await Promise.allSettled([fromArchive(), fromWal()]);
}
