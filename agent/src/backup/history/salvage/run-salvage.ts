/** Carries out a salvage plan, on a managed host or on any other machine. It never writes to its inputs. */

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  allocatedBytes,
  emptyDatabase,
  type LogEntry,
  type LogSegment,
  type ReadAt,
  type SnapshotDigestResult,
  salvage,
} from '@etcd-agent/etcd';
import { withFileReader } from '@etcd-agent/platform';
import type { ReplayTarget } from '@etcd-agent/protocol';
import { convertToSnapshot, type ReplayOptions, replayLog } from '../replay/replay.js';
import { createScratchDirectory } from '../replay/scratch-directory.js';

export interface SalvageJob {
  readonly plan: salvage.SalvagePlan;
  /** The snapshot, the member's database or the repaired tree. An empty base needs none. */
  readonly baseFile: string;
  /** The entries of the plan's pieces, in order. */
  readonly segments: AsyncIterable<LogSegment>;
  readonly target: ReplayTarget;
  /** A private scratch directory, which receives the result. The caller removes it. */
  readonly directory: string;
  /** Undefined if etcd cannot replay. The plan must then have no entries after its base. */
  readonly replay: Omit<ReplayOptions, 'directory'> | undefined;
  /** Whether to use a base of unknown history that the log neither confirms nor contradicts. */
  readonly allowsUnconfirmed?: boolean;
}

export interface SalvageResult extends salvage.SalvageOutcome {
  /** A standard snapshot. */
  readonly path: string;
  readonly digest: SnapshotDigestResult;
  /** Whether the base is known to be of the log's history. */
  readonly isConfirmed: boolean;
  /** Whether a database that cannot overrule the base contradicts the result. */
  readonly isDisputed: boolean;
}

/** The base and the log are not of one history, or that cannot be shown. Another plan may still work. */
export class HistoryMismatchError extends Error {}

const lookbackBytesMax = 16 * 1024 ** 2;
const copyChunkBytes = 1024 ** 2;

export async function runSalvage(job: SalvageJob): Promise<SalvageResult> {
  const { plan, target } = job;
  const segments = job.segments[Symbol.asyncIterator]();
  const replayed = await applyLog(job, segments).finally(() => segments.return?.());
  const { path, revision, isConfirmed } = replayed;
  const contradicting = (witnesses: salvage.SalvagePlan['witnesses']) =>
    withFileReader(path, (readAt) => salvage.contradictingWitness(readAt, revision, witnesses));
  // A record that a repaired tree lacks changes the version of its key.
  const witnesses = plan.base.kind === 'repaired' ? [] : plan.witnesses;
  // If etcd started on a damaged database, it renumbered the later writes. A snapshot and that member's WAL have checksums.
  const overruled = plan.base.kind === 'snapshot' && isConfirmed ? plan.pieces.at(-1)?.owner : undefined;
  const witness = await contradicting(witnesses.filter(({ owner }) => owner !== overruled));
  if (witness !== undefined)
    throw new HistoryMismatchError(
      `the database of ${witness.owner} has other data at revision ${witness.revision} than ${plan.base.name} and the log produce`,
    );
  const isDisputed = (await contradicting(witnesses)) !== undefined;
  return { ...replayed, isDisputed, isAtTarget: target !== 'end', digest: await convertToSnapshot(path) };
}

async function applyLog(
  job: SalvageJob,
  segments: AsyncIterator<LogSegment>,
): Promise<Pick<SalvageResult, 'path' | 'revision' | 'isConfirmed'>> {
  const { plan, replay, target, directory } = job;
  const { base } = plan;
  const { before, crossing } = await readLookback(segments, base.index);
  const file = await prepareBase(job);
  const { index, isConfirmed } = await replayStart(job, file, before);
  if (replay === undefined) {
    if (plan.lastIndex > base.index || (target !== 'end' && target.revision !== base.revision))
      throw new Error(`the log after revision ${base.revision} cannot be applied without a replay`);
    return { path: file, revision: base.revision, isConfirmed };
  }

  async function* log(): AsyncGenerator<LogSegment> {
    const entries = before.filter((entry) => entry.index > index);
    yield { history: '', after: index, last: base.index, samples: [], entries };
    let lastIndex = base.index;
    for (let segment = crossing; segment !== undefined; segment = (await segments.next()).value) {
      lastIndex = Math.max(lastIndex, segment.last);
      yield segment;
    }
    if (lastIndex < plan.lastIndex)
      throw new Error(`the log ends at raft entry ${lastIndex} instead of ${plan.lastIndex}`);
  }
  const checksum = base.kind === 'snapshot' ? 'right' : 'none';
  const replayed = await replayLog(
    { ...replay, directory: join(directory, 'replay') },
    { file, index, checksum },
    log(),
    target,
  );
  return { ...replayed, isConfirmed };
}

/** Returns the last entries up to `index`, and the first segment that continues beyond it. */
async function readLookback(
  segments: AsyncIterator<LogSegment>,
  index: number,
): Promise<{ readonly before: readonly LogEntry[]; readonly crossing: LogSegment | undefined }> {
  const before: LogEntry[] = [];
  let bytes = 0;
  for (let next = await segments.next(); next.done !== true; next = await segments.next()) {
    for (const entry of next.value.entries) {
      if (entry.index > index || entry.index <= (before.at(-1)?.index ?? 0)) continue;
      before.push(entry);
      bytes += entry.data.length;
      while (bytes > lookbackBytesMax && before.length > 1) bytes -= before.shift()!.data.length;
    }
    if (next.value.last > index) return { before, crossing: next.value };
  }
  return { before, crossing: undefined };
}

/** Returns the index after which to replay. Throws HistoryMismatchError unless the log continues the base. */
async function replayStart(
  { plan: { base }, allowsUnconfirmed = false }: SalvageJob,
  file: string,
  before: readonly LogEntry[],
): Promise<{ readonly index: number; readonly isConfirmed: boolean }> {
  const isMemberFile = base.kind === 'database' || base.kind === 'previousTransaction';
  if (base.isOfHistory && !isMemberFile) return { index: base.index, isConfirmed: true };
  const { verdict, repeatAfter } = await withFileReader(file, (readAt) => salvage.matchBase(readAt, before));
  if (verdict === 'differs')
    throw new HistoryMismatchError(
      `${base.name} is from another history: the log did not write its newest records`,
    );
  const isConfirmed = verdict === 'matches' || base.isOfHistory;
  if (!isConfirmed && !allowsUnconfirmed)
    throw new HistoryMismatchError(
      `${base.name} may be from another history: its newest records are not in the log`,
    );
  return { index: isMemberFile ? (repeatAfter ?? base.index) : base.index, isConfirmed };
}

/** Without a replay, the returned file becomes the result, so it is always a copy then. */
async function prepareBase({ plan: { base }, baseFile, directory, replay }: SalvageJob): Promise<string> {
  await createScratchDirectory(directory);
  const copy = join(directory, 'base.db');
  if (base.kind === 'empty') await writeFile(copy, emptyDatabase(), { mode: 0o600 });
  else if (base.kind === 'previousTransaction' || replay === undefined)
    await withFileReader(baseFile, async (readAt) => {
      const source = base.kind === 'previousTransaction' ? await salvage.previousTransaction(readAt) : readAt;
      await writeFile(copy, chunksOf(source), { mode: 0o600 });
    });
  else return baseFile;
  return copy;
}

async function* chunksOf(readAt: ReadAt): AsyncGenerator<Uint8Array> {
  const bytes = await allocatedBytes(readAt);
  for (let offset = 0; offset < bytes; offset += copyChunkBytes)
    yield await readAt(offset, Math.min(copyChunkBytes, bytes - offset));
}
