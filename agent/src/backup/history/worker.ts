/** The history worker: a child process that answers one query, runs one replay or reads one snapshot. */

import type { SnapshotDigestResult } from '@etcd-agent/etcd';
import {
  contiguousSegmentsAfter,
  logExtent,
  resolveTimeToRevision,
  revisionSamplesAround,
  segmentAtTime,
  type TimeResolution,
} from '@etcd-agent/etcd';
import { sha256OfFile } from '@etcd-agent/platform';
import type { KeySelection, RecoverableRange, ReplayTarget } from '@etcd-agent/protocol';
import { enableOptimizer, serveJob } from '../../host/worker-process.js';
import {
  type BaseSnapshot,
  listDamagedSegments,
  listSegments,
  readSegments,
  readTimeline,
} from './archive/layout.js';
import { exportDeleted, findDeleted } from './changes/export-deleted.js';
import { listChanges } from './changes/list-changes.js';
import { loggedValues } from './logged-values.js';
import { convertToSnapshot, type ReplayOptions, readUploadedSegments, replayLog } from './replay/replay.js';
import { keepSelectedKeys } from './replay/select-keys.js';
import { salvageJobs } from './salvage/salvage-jobs.js';
import { snapshotJobs } from './snapshot-jobs.js';

const logJobs = {
  ranges,
  resolve,
  countDated,
  changes: listChanges,
  exportDeleted,
  loggedValues,
  findDeleted,
  replay: replayToSnapshot,
};
export type HistoryJobs = typeof logJobs & typeof snapshotJobs & typeof salvageJobs;
const historyJobs: HistoryJobs = { ...logJobs, ...snapshotJobs, ...salvageJobs };

export function runHistoryWorker(): Promise<void> {
  enableOptimizer();
  return serveJob(({ kind, job }: { kind: keyof HistoryJobs; job: never }) =>
    historyJobs[kind](job).then(
      (result) => ({ result }),
      (error: Error) => ({ error: error.message }),
    ),
  );
}

async function ranges({
  logDir,
  bases,
}: {
  logDir: string;
  bases: readonly BaseSnapshot[];
}): Promise<RecoverableRange[]> {
  const found: RecoverableRange[] = [];
  for (const history of new Set(bases.map((base) => base.history))) {
    const segments = await listSegments(logDir, history);
    const damaged = (await listDamagedSegments(logDir, history)).at(-1);
    // A damaged last segment must not make the log look complete.
    const lostEnd =
      damaged !== undefined && damaged.last > (segments.at(-1)?.last ?? 0) ? damaged : undefined;
    for (const { name, sha256, index, revision, at } of bases.filter((base) => base.history === history)) {
      const from = { revision, at };
      const extent = logExtent(segments, index, from);
      const afterGap = lostEnd !== undefined && lostEnd.last > index ? lostEnd.revision : extent.afterGap;
      found.push({ history, name, sha256, from, ...extent, afterGap });
    }
  }
  return found;
}

async function resolve(job: {
  logDirs: readonly string[];
  timelineDir: string;
  history: string;
  atMs: number;
}): Promise<TimeResolution> {
  const { logDirs, timelineDir, history, atMs } = job;
  const recent = resolveTimeToRevision(await readTimeline(timelineDir, history), atMs);
  if (recent.kind !== 'unknown') return recent;
  // The archive can reach further back than the timeline.
  for (const logDir of logDirs) {
    const name = segmentAtTime(await listSegments(logDir, history), atMs);
    for await (const { samples } of readSegments(logDir, history, name ? [name] : [])) {
      const archived = resolveTimeToRevision(samples, atMs);
      if (archived.kind === 'resolved') return archived;
    }
  }
  return recent;
}

async function countDated(job: {
  timelineDir: string;
  history: string;
  revisions: readonly number[];
}): Promise<{ dated: number }> {
  const samples = await readTimeline(job.timelineDir, job.history);
  return { dated: job.revisions.filter((revision) => revisionSamplesAround(samples, revision)).length };
}

interface ReplayJob {
  readonly options: ReplayOptions;
  readonly base: Pick<BaseSnapshot, 'file' | 'index' | 'history'>;
  readonly log: { readonly logDir: string } | { readonly file: string; readonly sha256: string };
  readonly target: ReplayTarget;
  readonly keys?: KeySelection | undefined;
}

async function replayToSnapshot({
  options,
  base,
  log,
  target,
  keys,
}: ReplayJob): Promise<{ path: string; revision: number; digest: SnapshotDigestResult }> {
  const { history, index } = base;
  if ('file' in log && (await sha256OfFile(log.file)) !== log.sha256)
    throw new Error('the uploaded log is incomplete');
  const segments =
    'file' in log
      ? readUploadedSegments(log.file, history)
      : readSegments(
          log.logDir,
          history,
          contiguousSegmentsAfter(await listSegments(log.logDir, history), index),
        );
  const result = await replayLog(options, base, segments, target);
  if (keys !== undefined) await keepSelectedKeys(result.path, keys);
  return { ...result, digest: await convertToSnapshot(result.path) };
}
