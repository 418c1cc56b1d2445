/** The history worker's jobs for a salvage across managed hosts. */

import { constants } from 'node:fs';
import { chown, copyFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import {
  contiguousSegmentsAfter,
  type LogSegment,
  lastTransaction,
  type SnapshotDigestResult,
  salvage,
} from '@etcd-agent/etcd';
import { linuxFiles, withFileReader, withSymlinkSafeTarget } from '@etcd-agent/platform';
import type { KeySelection, ReplayTarget } from '@etcd-agent/protocol';
import { walFiles } from '../../../member/data/wal-files.js';
import { listSegments, readSegments } from '../archive/layout.js';
import {
  convertToSnapshot,
  type ReplayOptions,
  readUploadedSegments,
  requireSpace,
} from '../replay/replay.js';
import { createScratchDirectory } from '../replay/scratch-directory.js';
import { writeSegmentFile } from '../replay/segment-file.js';
import { keepSelectedKeys } from '../replay/select-keys.js';
import { runSalvage, type SalvageResult } from './run-salvage.js';
import { surveyHost } from './survey-host.js';

export const salvageJobs = { surveyHost, exportLog, salvageOnHost };

interface LogJob {
  readonly options: ReplayOptions;
  readonly logDir: string;
  readonly history: string;
}

interface ExportJob extends LogJob {
  readonly piece: salvage.LogPiece;
}

interface HostSalvageJob extends LogJob {
  readonly plan: salvage.SalvagePlan;
  readonly baseFile: string;
  /** For each piece, the file that another host exported, or null. */
  readonly exportFiles: readonly (string | null)[];
  readonly canReplay: boolean;
  readonly target: ReplayTarget;
  readonly keys: KeySelection | undefined;
}

async function exportLog(job: ExportJob): Promise<{ path: string; digest: SnapshotDigestResult }> {
  const { options } = job;
  await createScratchDirectory(options.directory);
  return writeSegmentFile(join(options.directory, 'log'), readPiece(job, job.piece), (bytes) =>
    requireSpace(options, bytes),
  );
}

async function salvageOnHost(job: HostSalvageJob): Promise<SalvageResult> {
  const { options, target, keys } = job;
  const { kind } = job.plan.base;
  const { plan, baseFile } = kind === 'snapshot' || kind === 'empty' ? job : await copyMemberDatabase(job);
  if (kind !== 'empty') await requireSpace(options, await linuxFiles.usedBytes(baseFile));
  const result = await runSalvage({
    plan,
    baseFile,
    segments: readPieces(job),
    target,
    directory: options.directory,
    replay: job.canReplay ? options : undefined,
  });
  if (keys === undefined) return result;
  await keepSelectedKeys(result.path, keys);
  return { ...result, digest: await convertToSnapshot(result.path) };
}

/** The sandbox changes the mode and group of its input, and a running etcd may have written since the survey. */
async function copyMemberDatabase({
  options,
  plan,
  baseFile,
}: HostSalvageJob): Promise<Pick<HostSalvageJob, 'plan' | 'baseFile'>> {
  await requireSpace(options, await linuxFiles.usedBytes(baseFile));
  await createScratchDirectory(options.directory);
  const copy = join(options.directory, 'member.db');
  const before = await withFileReader(baseFile, lastTransaction);
  await withSymlinkSafeTarget(baseFile, (path) => copyFile(path, copy, constants.COPYFILE_FICLONE));
  // The copy inherits etcd's ownership, but must be the agent's private file.
  const { uid, gid } = await stat(options.directory);
  await chown(copy, uid, gid);
  const isConsistent = before === (await withFileReader(baseFile, lastTransaction));
  const { base } = await withFileReader(copy, salvage.surveyDatabase);
  if (
    !isConsistent ||
    base?.kind !== plan.base.kind ||
    base.index < plan.base.index ||
    base.index > plan.lastIndex
  )
    throw new Error(`${baseFile} has changed since the plan was created`);
  return { plan: { ...plan, base: { ...plan.base, ...base } }, baseFile: copy };
}

async function* readPieces(job: HostSalvageJob): AsyncGenerator<LogSegment> {
  for (const [at, piece] of job.plan.pieces.entries()) {
    const file = job.exportFiles[at];
    yield* file ? readUploadedSegments(file, job.history) : readPiece(job, piece);
  }
}

async function* readPiece({ logDir, history }: LogJob, piece: salvage.LogPiece): AsyncGenerator<LogSegment> {
  if (piece.kind === 'wal') {
    yield* (await salvage.surveyWal(walFiles(piece.name))).read(piece, history);
    return;
  }
  const names = contiguousSegmentsAfter(await listSegments(logDir, history), piece.after);
  for await (const segment of readSegments(logDir, history, names)) {
    const entries = segment.entries.filter(({ index }) => index <= piece.last);
    yield segment.last <= piece.last ? segment : { ...segment, last: piece.last, samples: [], entries };
    if (segment.last >= piece.last) return;
  }
  throw new Error(`the archive no longer has raft entries ${piece.after + 1} to ${piece.last}`);
}
