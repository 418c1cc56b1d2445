/** The history worker's job that saves the objects of a Kubernetes deletion, with their last intact values. */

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

export interface ExportedObjects {
  readonly path: string;
  readonly digest: SnapshotDigestResult;
  /** Set if the deletion begins before the history, which is complete after this revision. */
  readonly historyAfter: number | null;
}

const segmentBytes = 2 * 1024 ** 2;
/** The directory may share a disk with etcd, which needs space for its next WAL file. */
const reserveBytes = 128 * 1024 ** 2;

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
    const segments = await listSegments(job.logDir, job.history);
    const floor = await scanFiles(
      job,
      segments,
      { after: 1, until: Number.MAX_SAFE_INTEGER },
      async (readAt, until) => {
        await filter.open(readAt);
        await filter.readPast(readAt, 0);
        const compacted = Math.min(until, await compactedRevision(readAt));
        const isComplete =
          compacted < job.first && filter.deletedObjects(job).every(({ value }) => value !== undefined);
        return isComplete ? undefined : compacted;
      },
    );
    if (
      removals.hasDropped &&
      !areRevisionsFarApart(samples, newestMember(filter, job), removals.droppedFrom)
    )
      throw new Error(
        'the history has too many deleted objects; use --namespace, --crd or a prefix with --until',
      );
    const objects = segmentsOf(filter.deletedObjects(job), spool.fd);
    const file = await writeSegmentFile(job.output, objects, (bytes) => requireSpace(space, bytes));
    return { ...file, historyAfter: floor ?? null };
  } finally {
    await spool.close();
  }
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
  for (const [at, { key, root, isRoot, value }] of objects.entries()) {
    const stored = Buffer.alloc(value?.offset === undefined ? 0 : value.bytes);
    readSync(spool, stored, 0, stored.length, value?.offset ?? 0);
    const data = encodeMessage(
      Buffer.from(key, 'latin1'),
      stored,
      root,
      BigInt(isRoot),
      BigInt(value?.hasLease ?? false),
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
