/** Runs one salvage plan on this machine, and distinguishes a rejected base from a failure that any plan would have. */

import { randomUUID } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { loadOfflineCore, type RestoreTool, type SalvageResult } from '@etcd-agent/agent';
import { type LogSegment, salvage, salvageMemberName } from '@etcd-agent/etcd';
import { FileError, isInputCopied, linuxFiles, withFileReader } from '@etcd-agent/platform';
import { Fault } from '@etcd-agent/protocol';
import { rerunAdvice } from '../../../base/advice/retry.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { type PhaseReporter, throttleByPercent } from '../../../base/progress.js';
import { scratchLauncher } from '../../../operations/install-etcd/local-launcher.js';
import type { Scratch } from '../scratch-directory.js';
import { lackOfSpace, requireSpace } from './output-file.js';
import type { Findings } from './plan/findings.js';
import { describeBase } from './plan/source-report.js';

export interface LocalSalvage extends Pick<CommandContext, 'progress' | 'terminal'> {
  readonly findings: Findings;
  readonly scratch: Scratch;
  /** Undefined if the log cannot be replayed. */
  readonly program: RestoreTool | undefined;
  readonly sources: salvage.SalvageSources;
  readonly request: salvage.SalvageRequest;
}

type Attempt =
  | { readonly kind: 'salvaged'; readonly result: SalvageResult; readonly keys: number }
  | { readonly kind: 'mismatch' | 'rejected'; readonly reason: string }
  | { readonly kind: 'endsEarly'; readonly revision: number };

const walFileBytes = 64 * 1024 ** 2;
/** The temporary etcd preallocates two WAL files, and must not fill the disk. */
const replayBytes = 3 * walFileBytes;
/** The settings of the source cluster are unknown. */
const etcdDefaults = { heartbeatInterval: 100, electionTimeout: 1000, quotaBytes: 2 * 1024 ** 3 };

/** @param baseFile undefined for an empty base */
export async function runPlan(
  job: LocalSalvage,
  plan: salvage.SalvagePlan,
  baseFile: string | undefined,
): Promise<Attempt> {
  const { findings, scratch, program, progress } = job;
  const until = job.request.untilRevision;
  if (program === undefined && until !== undefined && until > plan.base.revision)
    return { kind: 'endsEarly', revision: plan.base.revision };
  const directory = join(scratch.directory, '.etcd-agent-attempt');
  const baseBytes = baseFile === undefined ? 0 : (await stat(baseFile)).size;
  const replay = program && {
    program,
    launcher: await scratchLauncher(scratch.directory, [program.etcd.path, program.path]),
  };
  const isCopied =
    baseFile !== undefined && (await isInputCopied(baseFile, replay?.launcher.user, scratch.directory));
  const copies = isCopied || plan.base.kind === 'previousTransaction' ? 2 : 1;
  await requireSpace(scratch.directory, program === undefined ? baseBytes : copies * baseBytes + replayBytes);
  const { runSalvage } = await loadOfflineCore();
  try {
    const title = `${program === undefined ? 'Copying' : 'Replaying the log onto'} ${describeBase(plan.base)}`;
    const result = await progress.phase(title, (report) =>
      runSalvage({
        plan,
        baseFile: baseFile ?? '',
        segments: withProgress(readLog(findings, plan.pieces), plan, report),
        target: until === undefined ? 'end' : { revision: until, index: 0 },
        directory,
        allowsUnconfirmed: plan.base.name === findings.snapshot?.name,
        replay: replay && {
          ...etcdDefaults,
          ...replay,
          memberName: salvageMemberName,
          reserveBytes: walFileBytes,
        },
      }),
    );
    const keys = await progress.phase('Counting the keys', () =>
      withFileReader(result.path, salvage.countKeys),
    );
    const path = join(scratch.directory, `${randomUUID()}.db`);
    await linuxFiles.move(result.path, path);
    return { kind: 'salvaged', result: { ...result, path }, keys };
  } catch (error) {
    return await classify(error, scratch);
  } finally {
    await linuxFiles.removeTree(directory);
  }
}

export async function* readLog(
  { wals }: Findings,
  pieces: readonly salvage.LogPiece[],
): AsyncGenerator<LogSegment> {
  for (const piece of pieces) for (const wal of wals) if (wal.name === piece.name) yield* wal.read(piece, '');
}

async function* withProgress(
  segments: AsyncIterable<LogSegment>,
  { base, lastIndex }: salvage.SalvagePlan,
  report: PhaseReporter,
): AsyncGenerator<LogSegment> {
  const update = throttleByPercent(10, (percent, total) =>
    report.note(`${percent}% of ${total} raft entries`),
  );
  for await (const segment of segments) {
    yield segment;
    if (segment.last > base.index) update(segment.last - base.index, lastIndex - base.index);
  }
}

/** Throws if the cause is this machine, because the next plan would lose data for no reason. */
async function classify(error: unknown, { directory }: Scratch): Promise<Attempt> {
  const { HistoryMismatchError, TargetMissedError } = await loadOfflineCore();
  if (error instanceof TargetMissedError) return { kind: 'endsEarly', revision: error.revision };
  if (error instanceof HistoryMismatchError) return { kind: 'mismatch', reason: error.message };
  if (!(error instanceof Error) || error instanceof FileError) throw error;
  if ((await linuxFiles.freeBytes(directory)) < walFileBytes) throw lackOfSpace(directory, error.message);
  if (error instanceof Fault && error.kind !== 'refused')
    throw new Failure({ exit: 'failed', what: error.message, next: error.hint ?? rerunAdvice });
  return { kind: 'rejected', reason: error.message };
}
