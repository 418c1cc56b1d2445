/** The history worker's jobs that find a Kubernetes deletion, and save its objects with their last intact values. */

import { readSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import {
  compactedRevision,
  encodeMessage,
  kubernetes,
  type LogEntry,
  type LogSegment,
  type SnapshotDigestResult,
} from '@etcd-agent/etcd';
import { createUnnamedFile } from '@etcd-agent/platform';
import type { AgentMethods, RpcResult } from '@etcd-agent/protocol';
import { listSegments, readTimeline } from '../archive/layout.js';
import { requireSpace } from '../replay/replay.js';
import { writeSegmentFile } from '../replay/segment-file.js';
import { areRevisionsFarApart } from './plan/delete-run.js';
import { type HistoryFiles, scanFiles } from './scan-files.js';

export interface ExportDeletedJob extends HistoryFiles {
  readonly registry: string;
  readonly first: number;
  readonly last: number;
  readonly output: string;
}

export interface FindDeletedJob extends HistoryFiles {
  readonly registry: string;
  readonly names: readonly string[];
}

export interface ExportedObjects {
  readonly path: string;
  readonly digest: SnapshotDigestResult;
  /** Set if the deletion begins before the history, which is complete after this revision. */
  readonly historyAfter: number | null;
}

const segmentBytes = 2 * 1024 ** 2;
/** The directory may share a disk with etcd, which needs space for its next WAL file. */
const reserveBytes = 128 * 1024 ** 2;
const tooManyDeleted =
  'the history has too many deleted objects; use --namespace, --crd or a prefix with --until';

export async function findDeleted(
  job: FindDeletedJob,
): Promise<RpcResult<AgentMethods, 'history.findDeleted'>> {
  const samples = await readTimeline(job.timelineDir, job.history);
  const names = new Set(job.names);
  let newest = 0;
  const removals = new kubernetes.ObjectRemovals((_value, { path, kind, lastRevision }) => {
    if (kubernetes.spellingsOf(path, kind).some((each) => names.has(each)))
      newest = Math.max(newest, lastRevision);
    return undefined;
  });
  const isApart = areRevisionsFarApart.bind(undefined, samples);
  const filter = new kubernetes.LogFilter('', isApart, job.registry, removals);
  // A deletion that closely follows a compaction may have begun before it.
  const floor = await readUntil(job, filter, (compacted) =>
    filter
      .findNamed(job.names)
      .every(({ matches }) =>
        matches.some(({ first, isComplete }) => isComplete && isApart(compacted, first)),
      ),
  );
  // An older deletion must not pass for the latest.
  if (newest >= removals.droppedFrom) throw new Error(tooManyDeleted);
  return {
    results: filter.findNamed(job.names),
    historyAfter: floor !== undefined && floor > 1 ? floor : null,
  };
}

export async function exportDeleted(job: ExportDeletedJob): Promise<ExportedObjects> {
  const space = { directory: dirname(job.output), reserveBytes };
  await requireSpace(space, 0);
  const samples = await readTimeline(job.timelineDir, job.history);
  const spool = await createUnnamedFile(space.directory);
  let spooled = 0;
  const removals = new kubernetes.ObjectRemovals((value, removal) => {
    if (removal.isBulk || !kubernetes.mayBeSelected(removal, job)) return undefined;
    writeFileSync(spool.fd, value);
    spooled += value.length;
    return spooled - value.length;
  });
  const filter = new kubernetes.LogFilter(
    '',
    (...pair) => areRevisionsFarApart(samples, ...pair),
    job.registry,
    removals,
  );
  try {
    const floor = await readUntil(
      job,
      filter,
      (compacted) =>
        compacted < job.first && filter.deletedObjects(job).every(({ value }) => value !== undefined),
    );
    if (
      removals.hasDropped &&
      !areRevisionsFarApart(samples, newestMember(filter, job), removals.droppedFrom)
    )
      throw new Error(tooManyDeleted);
    const objects = segmentsOf(filter.deletedObjects(job), spool.fd);
    const file = await writeSegmentFile(job.output, objects, (bytes) => requireSpace(space, bytes));
    return { ...file, historyAfter: floor ?? null };
  } finally {
    await spool.close();
  }
}

/** Reads ever older files into the filter. If the history ends first, returns the revision after which it is complete. */
async function readUntil(
  files: HistoryFiles,
  filter: kubernetes.LogFilter,
  isDone: (compacted: number) => boolean,
): Promise<number | undefined> {
  const segments = await listSegments(files.logDir, files.history);
  return scanFiles(files, segments, { after: 1, until: Number.MAX_SAFE_INTEGER }, async (readAt, until) => {
    await filter.open(readAt);
    await filter.readPast(readAt, 0);
    const compacted = Math.min(until, await compactedRevision(readAt));
    return isDone(compacted) ? undefined : compacted;
  });
}

function newestMember(filter: kubernetes.LogFilter, { first, last }: ExportDeletedJob): number {
  const members = filter
    .deletions(first - 1, last)
    .flatMap(({ families }) => families.flatMap((family) => family.members));
  return members.reduce((newest, { revision }) => Math.max(newest, revision), last);
}

/** `history.deletedObjects` describes the entries. */
function* segmentsOf(objects: readonly kubernetes.DeletedObject[], spool: number): Generator<LogSegment> {
  const entries: LogEntry[] = [];
  let bytes = 0;
  for (const [at, { key, root, isRoot, isUnrelated, value }] of objects.entries()) {
    const stored = Buffer.alloc(value?.offset === undefined ? 0 : value.bytes);
    readSync(spool, stored, 0, stored.length, value?.offset ?? 0);
    const data = encodeMessage(
      Buffer.from(key, 'latin1'),
      stored,
      root,
      BigInt(isRoot),
      BigInt(value?.hasLease ?? false),
      BigInt(isUnrelated),
    );
    entries.push({ index: at + 1, data });
    bytes += data.length;
    if (bytes < segmentBytes && at < objects.length - 1) continue;
    yield {
      history: '',
      after: at + 1 - entries.length,
      last: at + 1,
      samples: [],
      entries: entries.splice(0),
    };
    bytes = 0;
  }
}
