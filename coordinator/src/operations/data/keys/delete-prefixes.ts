/** Deletes all keys under the given prefixes. A snapshot is saved first and verified with a test restore. */
import { kubernetes, pageBytesMax } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import { dataRestoreCommand, refusalAdvice } from '../../../base/advice/refusals.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { etcdFailure, rethrowAsEtcdFailure } from '../../../cluster/members/etcd-failure.js';
import { searchPatroni } from '../../../cluster/patroni/observe-patroni.js';
import { type Cluster, openCluster } from '../../../cluster/record/open-cluster.js';
import { formatFindings } from '../../backup/snapshots/snapshot-defects.js';
import type { TakeSnapshotRequest } from '../../backup/snapshots/take-snapshot.js';
import {
  resolveSnapshotDestination,
  takeSnapshot,
  verifyTakenSnapshot,
} from '../../backup/snapshots/take-snapshot.js';
import type { AuditedSteps, Change } from '../../runner/change.js';
import { findWatchedPrefixes } from './api-servers.js';
import type { DeleteKeysResult } from './delete-keys.js';
import { countKeysInRanges, DeleteKeysError, deleteKeys } from './delete-keys.js';
import type { FailoverKeyClient } from './failover-key-client.js';
import { openKeyClient } from './failover-key-client.js';
import { formatKey, parseEscapedKey } from './key-text.js';
import { deletionRanges, invalidPrefixReason } from './plan/deletion-ranges.js';
import {
  type DeletionFacts,
  type DeletionPlan,
  type DeletionRequest,
  isResetPrefix,
  type PrefixKeyCount,
  planDeletion,
  selectedPrefixes,
} from './plan/plan-deletion.js';
import { findSiblingPrefixes } from './sibling-prefixes.js';
import { throttleProgress } from './throttle-progress.js';

export interface DeletePrefixesRequest extends DeletionRequest {
  readonly snapshot: TakeSnapshotRequest;
}

/** A snapshot that can be restored to undo the deletion. */
export interface UndoSnapshot {
  readonly file: string;
  readonly revision: string;
}

interface Observed extends DeletionFacts {
  readonly cluster: Cluster;
  readonly keyClient: FailoverKeyClient;
}

interface Deleted {
  readonly saved: UndoSnapshot;
  readonly deletion: DeleteKeysResult;
  readonly seconds: number;
  /** The command that resumes the deletion. */
  readonly command: string;
}

/**
 * Builds the `data delete` operation. The step descriptions omit the number of keys,
 * because it may change while the confirmation prompt is waiting for input.
 */
export function deletePrefixesChange(
  context: CommandContext,
  request: DeletePrefixesRequest,
): Change<Observed, DeletionPlan, Deleted> {
  const { snapshot } = request;
  const prefixes = selectedPrefixes(request);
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
      const patroni = await findSelectedPatroni(cluster, counts, request);
      return { cluster, keyClient, counts, watched, patroni };
    },
    plan: (observed) => planDeletion(request, observed),
    outline: ({ total }, { cluster, counts }) => ({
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
      },
      before: { counts },
      resume: commandFor(request),
    }),
    execute: (plan, observed, operation) =>
      context.cancellation.abortable((signal) =>
        saveAndDelete(context, request, { ...observed, ...plan }, operation, signal),
      ),
    audit: ({ deletion, saved }) => ({
      outcome: deletion.left === 0 ? 'ok' : 'failed',
      after: { ...deletion, snapshot: saved.file },
    }),
  };
}

export function undoDeletionNotes(
  { file, revision }: UndoSnapshot,
  counts: readonly PrefixKeyCount[] = [],
): string[] {
  return [
    ...counts
      .filter(({ keys }) => keys > 0)
      .map(
        ({ prefix, siblings }) =>
          `undo: ${dataRestoreCommand(prefix)} --from ${shellQuote(file)}${siblings ? ' --with-siblings' : ''}   # restores only these keys, except leased ones and Patroni's election keys`,
      ),
    `undo: ${coordinator()} restore ${shellQuote(file)}   # restores all data as of revision ${revision}; any later writes are lost`,
  ];
}

function commandFor({ prefixes, preset, withSiblings, force }: DeletionRequest): string {
  return [
    `${coordinator()} data delete`,
    ...prefixes.map(shellQuote),
    ...(preset === undefined ? [] : [`--preset ${preset}`]),
    ...(withSiblings ? ['--with-siblings'] : []),
    ...(force ? ['--force'] : []),
  ].join(' ');
}

async function saveAndDelete(
  { progress, terminal }: CommandContext,
  request: DeletePrefixesRequest,
  { cluster, keyClient, counts, singleRanges, total }: Observed & DeletionPlan,
  operation: AuditedSteps,
  signal: AbortSignal,
): Promise<Deleted> {
  const command = commandFor(request);
  const saved = await operation.step('save a snapshot', () =>
    takeSnapshot(cluster, { ...request.snapshot, signal }, progress),
  );
  if (saved.source.role === 'out of touch')
    throw new Failure({
      exit: 'failed',
      what: `${saved.source.name} has lost contact with the other members; nothing was deleted`,
      cause: 'its snapshot may lack some of the keys, so the deletion could not be undone',
      next: `${coordinator()} status\nthen: ${command}`,
    });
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
        const ranges = deletionRanges(selectedPrefixes(request).map(parseEscapedKey));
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

async function findSelectedPatroni(
  cluster: Cluster,
  counts: readonly PrefixKeyCount[],
  request: DeletionRequest,
): Promise<DeletionFacts['patroni']> {
  const selected = counts
    .filter(({ prefix, keys }) => keys > 0 && !isResetPrefix(prefix, request))
    .map(({ prefix }) => formatKey(parseEscapedKey(prefix)));
  if (selected.length === 0) return { clusters: [], problem: null };
  const { clusters, problem } = await searchPatroni(cluster);
  return {
    clusters: clusters.filter(({ prefix }) => kubernetes.overlapsPrefixes(prefix, selected)),
    problem,
  };
}

async function observeWatchedKeys(
  keyClient: FailoverKeyClient,
  prefixes: readonly string[],
): Promise<DeletionFacts['watched']> {
  const watched = await findWatchedPrefixes(keyClient, prefixes);
  const ranges = deletionRanges(watched.map((prefix) => Buffer.from(prefix, 'latin1')));
  return { prefixes: watched, keys: await countKeysInRanges(ranges, keyClient) };
}
