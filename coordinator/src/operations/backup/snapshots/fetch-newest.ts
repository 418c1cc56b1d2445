/**
 * Copies the newest verified scheduled snapshot from the agents to a local directory, and prunes older copies. Changes
 * neither the cluster nor the state directory, so it takes no lock and is not audited.
 */

import { randomBytes } from 'node:crypto';
import { join, resolve } from 'node:path';
import { FileError, ignoreErrors, linuxFiles, modifiedAt, sha256OfFile } from '@etcd-agent/platform';
import { describeDefect, formatBytes } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { rerunAdvice } from '../../../base/advice/retry.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator, selectedCluster } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import type { Remedy } from '../../../base/failure.js';
import { Failure } from '../../../base/failure.js';
import { type FailedAgent, runOnAgent } from '../../../cluster/agents/query-agents.js';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import { fetchSnapshot, isFetchInterrupted } from '../../../cluster/link/fetch-file.js';
import { requireBootstrappedRecord } from '../../../cluster/record/bootstrapped-record.js';
import { openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { snapshotGraceMs } from '../../../cluster/status/backups/scheduled-snapshots.js';
import {
  fetchedClusters,
  fetchedFileName,
  fetchedFilesToPrune,
  fetchedKeepDefault,
  keepRecordName,
  keepRecordsOfName,
  partialDownloadFiles,
  partialDownloadName,
} from './plan/fetched-files.js';
import {
  type AgentSnapshot,
  newestSnapshotPredatesRestore,
  omittedAfter,
  requireScheduledSnapshots,
  withAgentSnapshots,
} from './sources/agent-snapshots.js';
import { lastFilesWithout, unsettledValues } from './zeroed-values.js';

/** A running download writes at least once a minute. The margin covers the clock skew of a file server. */
const abandonedAfterMs = 30 * 60_000;

export interface SnapshotFetchRequest {
  readonly to: string;
  /** Defaults to the number that the directory remembers. */
  readonly keep: number | undefined;
}

export interface FetchedSnapshot {
  readonly file: string;
  readonly snapshot: AgentSnapshot;
  /** False if the directory already had an intact copy. */
  readonly copied: boolean;
  /** The snapshot interval, or null if the topology has no schedule. */
  readonly every: string | null;
  readonly overdue: boolean;
  readonly predatesRestore: boolean;
  readonly pruned: readonly string[];
  /** The new paths of damaged local copies that were moved aside. */
  readonly damaged: readonly string[];
  /** Newer snapshots that could not be downloaded. */
  readonly skipped: readonly { readonly node: string; readonly name: string; readonly why: string }[];
  readonly silent: readonly FailedAgent[];
}

export async function fetchNewestSnapshot(
  context: CommandContext,
  { to, keep }: SnapshotFetchRequest,
): Promise<FetchedSnapshot> {
  const cluster = await openCluster(context.stateDir);
  const directory = await requireDirectory(to);
  if (!context.isStateDirExplicit) await refuseOtherClusterDirectory(directory);
  // An unfinished restore does not block the command, because the agents' snapshots matter most at that time.
  const { bootstrapId } =
    (await readClusterRecord(cluster.state)) ?? (await requireBootstrappedRecord(cluster));
  const settings = cluster.topology.snapshots;
  return withAgentSnapshots(cluster, async (found) => {
    const candidates = requireScheduledSnapshots(cluster, found);
    const newest = candidates.find(({ defect }) => defect === null);
    const predatesRestore = newest !== undefined && (await newestSnapshotPredatesRestore(cluster, newest));
    // An earlier copy of such a snapshot may be wrong, or the only intact one. It is neither counted nor pruned.
    const defective = candidates.flatMap((each) => (each.defect ? [fetchedFileName(each, bootstrapId)] : []));
    await removeAbandoned(directory, partialDownloadFiles(await linuxFiles.list(directory), bootstrapId));
    const skipped: FetchedSnapshot['skipped'][number][] = [];
    const damaged: string[] = [];
    for (const snapshot of candidates) {
      const identity = { node: snapshot.link.nodeAddress.name, name: snapshot.name };
      if (snapshot.defect !== null) {
        skipped.push({ ...identity, why: `it ${describeDefect(snapshot.defect)}` });
        continue;
      }
      const name = fetchedFileName(snapshot, bootstrapId);
      const file = join(directory, name);
      damaged.push(...(await moveAsideIfDamaged(file, snapshot)));
      const copied = !(await linuxFiles.exists(file));
      const why = copied ? await tryDownload(context, snapshot, directory, file) : undefined;
      if (why !== undefined) {
        skipped.push({ ...identity, why });
        continue;
      }
      skipped.push(...omittedAfter(found, snapshot));
      const present = (await linuxFiles.list(directory)).filter((each) => !defective.includes(each));
      const pathsBeyond = (count: number) =>
        fetchedFilesToPrune(present, bootstrapId, name, count).map((each) => join(directory, each));
      const unsettled = await runOnAgent(snapshot.link, () => unsettledValues(snapshot.link));
      const kept = await lastFilesWithout(unsettled, [...pathsBeyond(1), file]);
      const retention = await settleRetention(directory, name, keep);
      const surplus = pathsBeyond(retention.keep).filter((path) => !kept.includes(path));
      // An old-format directory, which 0.6.0 or earlier filled, has no recorded count. It never shrinks by a guess.
      const pruned = retention.isGuess ? surplus.slice(0, copied ? 1 : 0) : surplus;
      for (const path of pruned) await linuxFiles.remove(path);
      return {
        ...{ file, snapshot, predatesRestore, copied, damaged, skipped, silent: found.unreachable },
        every: settings?.every ?? null,
        overdue: snapshot.ageMs > snapshotGraceMs(settings),
        pruned,
      };
    }
    throw new Failure({
      exit: 'failed',
      what: 'no scheduled snapshot could be downloaded',
      where: skipped.map(({ node, name, why }) => `${node}:${name}: ${why}`),
      next: `${coordinator()} snapshot save ${shellQuote(directory)} --verify`,
    });
  });
}

/** The directory is never created, because it may be on a file system that is not mounted. */
async function requireDirectory(to: string): Promise<string> {
  // An empty value is usually an unset shell variable, and must not select the working directory.
  if (to === '') throw new Failure({ exit: 'usage', what: '--to is empty', ...noFetchDirectoryAdvice() });
  const directory = resolve(to);
  // The trailing dot follows a symbolic link.
  const { kind } = await linuxFiles.stat(`${directory}/.`);
  if (kind === 'directory') return directory;
  throw new Failure({
    exit: 'usage',
    what: `${kind === 'denied' ? 'cannot access' : 'no such directory:'} ${directory}`,
    ...noFetchDirectoryAdvice(),
  });
}

/** A timer that lacks its override would otherwise succeed, while the directory's cluster gets no copies. */
async function refuseOtherClusterDirectory(directory: string): Promise<void> {
  const own = selectedCluster();
  const clusters = fetchedClusters(await linuxFiles.list(directory));
  if (own === undefined || clusters.length === 0 || clusters.includes(own)) return;
  throw new Failure({
    exit: 'usage',
    what: `${directory} has the copies of ${clusters.join(', ')}, but the default cluster is ${own}`,
    next: 'pass --cluster NAME; for a timer, see docs/guides/several-clusters.md#timers',
  });
}

/** Records the `requested` count, or returns the recorded one. */
async function settleRetention(
  directory: string,
  fetched: string,
  requested: number | undefined,
): Promise<{ readonly keep: number; readonly isGuess: boolean }> {
  const record = join(directory, keepRecordName(fetched));
  const recorded = await readKeepRecord(record);
  if (requested !== undefined && requested !== recorded)
    await linuxFiles.writeAtomic(record, `${requested}\n`, { mode: 0o644 });
  const keep = requested ?? recorded;
  if (keep !== undefined) return { keep, isGuess: false };
  const others = keepRecordsOfName(await linuxFiles.list(directory), fetched);
  const counts = await Promise.all(others.map((name) => readKeepRecord(join(directory, name))));
  return { keep: Math.max(fetchedKeepDefault, ...counts.map((count) => count ?? 0)), isGuess: true };
}

/** A damaged or unreadable record counts as missing. */
async function readKeepRecord(path: string): Promise<number | undefined> {
  const text = await linuxFiles.readText(path).catch(ignoreErrors(FileError));
  return /^[1-9]\d*\n$/.test(text ?? '') ? Number(text) : undefined;
}

async function removeAbandoned(directory: string, partials: readonly string[]): Promise<void> {
  for (const path of partials.map((name) => join(directory, name))) {
    // Another run may finish its download at any time.
    const modified = await modifiedAt(path).catch(ignoreErrors(FileError));
    if (modified !== undefined && Date.now() - modified.getTime() > abandonedAfterMs)
      await linuxFiles.remove(path);
  }
}

async function moveAsideIfDamaged(file: string, { sha256 }: AgentSnapshot): Promise<string[]> {
  if (!(await linuxFiles.exists(file)) || (await sha256OfFile(file)) === sha256) return [];
  const aside = `${file}.damaged-${Date.now()}`;
  await linuxFiles.move(file, aside);
  return [aside];
}

/** Returns the reason if the agent cannot deliver the snapshot. Throws on a local error, which affects every snapshot. */
async function tryDownload(
  { progress, cancellation }: CommandContext,
  { link, sha256, bytes }: AgentSnapshot,
  directory: string,
  file: string,
): Promise<string | undefined> {
  const freeBytes = await linuxFiles.freeBytes(directory);
  if (freeBytes <= bytes)
    throw new Failure({
      exit: 'failed',
      what: `the snapshot needs ${formatBytes(bytes)}, but only ${formatBytes(freeBytes)} is free in ${directory}`,
      ...refusalAdvice.localDiskFull({ path: directory }),
    });
  const part = partialDownloadName(file, randomBytes(6).toString('hex'));
  try {
    await progress.phase(`Download ${formatBytes(bytes)} from ${link.nodeAddress.name}`, () =>
      cancellation.abortable((signal) => fetchSnapshot(link, sha256, file, { signal, part })),
    );
  } catch (error) {
    if (isFetchInterrupted(error)) throw error;
    if (!(error instanceof FileError)) return toNodeFailure(link.nodeAddress, error).parts.what;
    // If a concurrent run finished first, its copy is checked instead.
    if (error.code !== 'EEXIST') throw error;
  }
  // Read the copy back, because older copies are pruned on the assumption that this one is intact.
  if ((await sha256OfFile(file)) === sha256) return undefined;
  throw new Failure({
    exit: 'failed',
    what: `${file} changed after it was written`,
    next: rerunAdvice,
  });
}

function noFetchDirectoryAdvice(): Remedy {
  return {
    next: 'check the path and that its file system is mounted; if both are correct, create the directory',
  };
}
