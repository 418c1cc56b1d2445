/** Deletes all keys under the given prefixes. A snapshot is saved first and verified with a test restore. */
import { decodeLatin1, kubernetes, pageBytesMax, prefixRange } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import { dataRestoreCommand, refusalAdvice } from '../../../base/advice/refusals.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator, type NarrowerForm } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { etcdFailure, rethrowAsEtcdFailure } from '../../../cluster/members/etcd-failure.js';
import { type Cluster, openCluster } from '../../../cluster/record/open-cluster.js';
import { formatFindings } from '../../backup/snapshots/snapshot-defects.js';
import type { TakeSnapshotRequest } from '../../backup/snapshots/take-snapshot.js';
import {
  resolveSnapshotDestination,
  takeSnapshot,
  verifyTakenSnapshot,
} from '../../backup/snapshots/take-snapshot.js';
import type { AuditedSteps, Change } from '../../runner/change.js';
import type { DeleteKeysResult } from './delete-keys.js';
import { countKeysInRanges, DeleteKeysError, deleteKeys } from './delete-keys.js';
import type { FailoverKeyClient } from './failover-key-client.js';
import { openKeyClient } from './failover-key-client.js';
import { keysAtRevision } from './key-difference.js';
import { parseEscapedKey } from './key-text.js';
import {
  deletionRanges,
  invalidPrefixReason,
  planWatchedDeletion,
  type WatchedDeletion,
} from './plan/deletion-ranges.js';
import { findSiblingPrefixes } from './sibling-prefixes.js';
import { throttleProgress } from './throttle-progress.js';

export interface DeletePrefixesRequest {
  readonly prefixes: readonly string[];
  readonly snapshot: TakeSnapshotRequest;
}

export interface PrefixKeyCount {
  readonly prefix: string;
  readonly keys: number;
  /** The first paths that the prefix matches. Set only if it lacks a final slash, and so matches other paths. */
  readonly siblings?: readonly PrefixKeyCount[];
}

/** A snapshot that can be restored to undo the deletion. */
export interface UndoSnapshot {
  readonly file: string;
  readonly revision: string;
}

interface Observed extends WatchedDeletion {
  readonly cluster: Cluster;
  readonly keyClient: FailoverKeyClient;
  readonly counts: readonly PrefixKeyCount[];
}

interface Deleted {
  readonly saved: UndoSnapshot;
  readonly deletion: DeleteKeysResult;
  readonly seconds: number;
  /** The command that resumes the deletion. */
  readonly command: string;
}

/**
 * Builds the `data delete` operation. The plan consists only of the number of keys to delete. The step descriptions
 * omit that number, because it may change while the confirmation prompt is waiting for input.
 */
export function deletePrefixesChange(
  context: CommandContext,
  request: DeletePrefixesRequest,
): Change<Observed, number, Deleted> {
  const { prefixes, snapshot } = request;
  const why = invalidPrefixReason(prefixes.map(parseEscapedKey));
  if (why !== undefined)
    throw new Failure({
      exit: 'usage',
      what: why,
      next: `${coordinator()} data list; ${coordinator()} data delete PREFIX...`,
    });
  return {
    action: 'data delete',
    interruptsMembers: false,
    excludesMaintenance: false,
    duringAdoption: 'onceTaken',
    async observe(scope) {
      const cluster = await openCluster(context.stateDir);
      const keyClient = await openKeyClient(context, pageBytesMax);
      scope.defer(() => keyClient.close());
      const counts = await countEach(keyClient, prefixes).catch(
        rethrowAsEtcdFailure('cannot count the keys', { next: `${coordinator()} status` }),
      );
      if (counts.some(({ keys }) => keys > 0)) await resolveSnapshotDestination(cluster, snapshot);
      const watched = await observeWatchedKeys(keyClient, prefixes).catch(
        rethrowAsEtcdFailure('cannot check for Kubernetes API servers', { next: `${coordinator()} status` }),
      );
      const warnings = counts
        .filter(({ siblings }) => siblings !== undefined)
        .map(({ prefix }) => `${prefix} has no final slash, so it matches other paths than ${prefix}/`);
      return { cluster, keyClient, counts, ...watched, warnings: [...warnings, ...watched.warnings] };
    },
    plan: ({ counts }) => counts.reduce((sum, { keys }) => sum + keys, 0),
    outline: (total, { cluster, counts }) => ({
      steps:
        total === 0
          ? []
          : [
              'save a snapshot',
              'test the restore',
              ...prefixes.map((prefix) => `delete the keys under ${prefix}`),
            ],
      confirmation: {
        question: `These keys will be deleted from ${cluster.topology.name} after a snapshot is saved and tested.`,
        name: cluster.topology.name,
        narrower: withFinalSlashes(counts),
      },
      before: { counts },
      resume: commandFor(prefixes),
    }),
    execute: (total, observed, operation) =>
      context.cancellation.abortable((signal) =>
        saveAndDelete(context, { ...request, ...observed, total }, operation, signal),
      ),
    audit: ({ deletion, saved }) => ({
      outcome: deletion.left === 0 ? 'ok' : 'failed',
      after: { ...deletion, snapshot: saved.file },
    }),
  };
}

/** Returns undefined unless a prefix matches other paths than its own. */
export function withFinalSlashes(counts: readonly PrefixKeyCount[]): NarrowerForm | undefined {
  const replacements = counts
    .filter(({ siblings }) => siblings !== undefined)
    .map(({ prefix }) => ({ typed: prefix, other: `${prefix}/` }));
  return replacements.length === 0 ? undefined : { replacements, risk: 'also deletes the other paths' };
}

export function undoDeletionNotes(
  { file, revision }: UndoSnapshot,
  counts: readonly PrefixKeyCount[] = [],
): string[] {
  return [
    ...counts
      .filter(({ keys }) => keys > 0)
      .map(
        ({ prefix }) =>
          `undo: ${dataRestoreCommand(prefix)} --from ${shellQuote(file)}   # restores only these keys, except leased ones`,
      ),
    `undo: ${coordinator()} restore ${shellQuote(file)}   # restores all data as of revision ${revision}; any later writes are lost`,
  ];
}

function commandFor(prefixes: readonly string[]): string {
  return `${coordinator()} data delete ${prefixes.map(shellQuote).join(' ')}`;
}

async function saveAndDelete(
  { progress, terminal }: CommandContext,
  {
    cluster,
    keyClient,
    counts,
    prefixes,
    singleRanges,
    snapshot,
    total,
  }: DeletePrefixesRequest & Observed & { readonly total: number },
  operation: AuditedSteps,
  signal: AbortSignal,
): Promise<Deleted> {
  const command = commandFor(prefixes);
  const saved = await operation.step('save a snapshot', () =>
    takeSnapshot(cluster, { ...snapshot, signal }, progress),
  );
  await operation.step('test the restore', () => verifyTakenSnapshot(cluster, saved, progress));
  for (const line of formatFindings(saved.file, saved)) terminal.show(line);
  for (const line of undoDeletionNotes(saved, counts)) terminal.show(line);
  if (signal.aborted)
    throw new Failure({
      exit: 'interrupted',
      what: 'interrupted; nothing was deleted',
      ...refusalAdvice.deletionInterrupted({ command }),
    });
  try {
    const startedMs = performance.now();
    const deletion = await operation.step('delete', () =>
      progress.phase('Delete the keys', ({ note }) => {
        const onProgress = throttleProgress((deleted) => note(`${deleted} of ${total} keys`));
        const ranges = deletionRanges(prefixes.map(parseEscapedKey));
        return deleteKeys({ ranges, singleRanges, keyClient, clock: systemClock, onProgress, signal });
      }),
    );
    return { saved, deletion, command, seconds: (performance.now() - startedMs) / 1_000 };
  } catch (error) {
    throw error instanceof DeleteKeysError
      ? stoppedEarly(error, undoDeletionNotes(saved, counts), command)
      : error;
  }
}

function stoppedEarly(
  { cause, deleted }: DeleteKeysError,
  undo: readonly string[],
  command: string,
): Failure {
  const next = [refusalAdvice.deletionInterrupted({ command }).next, ...undo].join('\n');
  const { parts } = etcdFailure(cause, `the deletion stopped after ${deleted} keys`, { next });
  return new Failure({ ...parts, next }, { cause });
}

/** Counts the keys under each prefix. A key that matches two prefixes is included in both counts. */
async function countEach(
  keyClient: FailoverKeyClient,
  prefixes: readonly string[],
): Promise<PrefixKeyCount[]> {
  const counts: PrefixKeyCount[] = [];
  for (const prefix of prefixes) {
    const bytes = parseEscapedKey(prefix);
    const keys = await countKeysInRanges(deletionRanges([bytes]), keyClient);
    const siblings = await findSiblingPrefixes(keyClient, bytes);
    counts.push({ prefix, keys, ...(siblings.length > 0 && { siblings }) });
  }
  return counts;
}

async function observeWatchedKeys(
  keyClient: FailoverKeyClient,
  prefixes: readonly string[],
): Promise<WatchedDeletion> {
  const watched = await kubernetes.findWatchedPrefixes(
    (prefix) => keysAtRevision(keyClient, prefixRange(Buffer.from(prefix, 'latin1')), '0'),
    prefixes.map((prefix) => decodeLatin1(parseEscapedKey(prefix))),
    Date.now(),
  );
  const ranges = deletionRanges(watched.map((prefix) => Buffer.from(prefix, 'latin1')));
  return planWatchedDeletion(ranges, await countKeysInRanges(ranges, keyClient));
}
