/**
 * The `data restore` operation. It compares the source with the cluster at one revision and keeps only the counts. After
 * the confirmation it repeats the comparison at that same revision, and writes the keys as they stream past.
 */

import { type KeyRange, keyAfter, pageBytesMax } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { type Warning, warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { type Cluster, openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { isSnapshotFromCluster } from '../../backup/snapshots/snapshot-file.js';
import type { AuditedSteps, Change, ChangeOutline, ResourceScope } from '../../runner/change.js';
import { findWatchedPrefixes } from './api-servers.js';
import type { FailoverKeyClient } from './failover-key-client.js';
import { openKeyClient } from './failover-key-client.js';
import {
  enclosingKeyRange,
  type KeyDiffSummary,
  keysAtRevision,
  pairDeletedKeys,
  pairSourceAndLiveKeys,
  summarizeKeyDiff,
} from './key-difference.js';
import { parseEscapedKey } from './key-text.js';
import { deletionRanges, invalidPrefixReason } from './plan/deletion-ranges.js';
import { etcdRequestLimits, type SourceAndLiveKey } from './plan/restore-plan.js';
import { PostgresKeys } from './postgres-keys.js';
import { isMarkedForDeletion, SkippedObjects, withPreDeletionValues } from './pre-deletion-values.js';
import {
  keyAccessFailure,
  keyRestoreFailure,
  noKeysFailure,
  refuseFutureRevision,
} from './restore-failures.js';
import { type KeyRestoreCounts, KeyWriter } from './restore-keys.js';
import {
  describeRestoreSource,
  fullRestoreCommand,
  type KeyRestoreRequest,
  selectedKeysText,
} from './restore-request.js';
import { SnapshotKeyReader } from './snapshot-key-reader.js';
import { throttleProgress } from './throttle-progress.js';
import { WriteReview } from './write-review.js';

export interface PrefixComparison extends KeyDiffSummary {
  /** The cluster revision that the source was compared with. */
  readonly revision: string;
  readonly sourceRevision: string;
  /** The number of missing Kubernetes objects that cannot be restored, because their intact value was compacted. */
  readonly compactedObjects: number;
  /** The Patroni clusters whose missing configuration is restored with a pause. */
  readonly pausedPatroni: readonly string[];
  readonly warnings: readonly Warning[];
}

export interface KeyRestoreResult extends Readonly<KeyRestoreCounts> {
  readonly interrupted: boolean;
  readonly seconds: number;
}

type Revisions = Pick<PrefixComparison, 'revision' | 'sourceRevision'>;

interface Observed {
  readonly cluster: Cluster;
  readonly keyClient: FailoverKeyClient;
  readonly comparison: PrefixComparison;
}

/** Returns the key ranges under the prefix, or all application keys if it is empty. Throws Failure if the prefix is invalid. */
export function keyRangesToRestore(prefix: string, exact = false): readonly KeyRange[] {
  const key = parseEscapedKey(prefix);
  const why = prefix === '' ? undefined : invalidPrefixReason([key]);
  if (why !== undefined) throw new Failure({ exit: 'usage', what: why, ...refusalAdvice.restoreUsage() });
  return exact ? [{ from: key, end: keyAfter(key) }] : deletionRanges([key]);
}

/** The plan is the number of keys to write. Call `close` after the run. */
export class RestorePrefixChange implements Change<Observed, number, KeyRestoreResult> {
  readonly action = 'data restore';
  readonly interruptsMembers = false;
  readonly excludesMaintenance = false;
  readonly duringAdoption = 'onceTaken';
  private readonly ranges: readonly KeyRange[];
  private readonly review: WriteReview;
  private snapshot: SnapshotKeyReader | undefined;
  private snapshotAfter: SnapshotKeyReader | undefined;
  private shown:
    | { readonly clusterId: string | undefined; readonly comparison: PrefixComparison }
    | undefined;

  constructor(
    private readonly context: CommandContext,
    private readonly request: KeyRestoreRequest,
    private readonly onCompared: (comparison: PrefixComparison) => void,
    private readonly listsAllKeys: boolean,
  ) {
    this.ranges = keyRangesToRestore(request.prefix, request.exact);
    this.review = new WriteReview(request);
  }

  async observe(scope: ResourceScope): Promise<Observed> {
    const cluster = await openCluster(this.context.stateDir);
    const keyClient = await openKeyClient(
      this.context,
      pageBytesMax + etcdRequestLimits(cluster.topology.etcd).bytes,
    );
    scope.defer(() => keyClient.close());
    const clusterId = (await readClusterRecord(cluster.state))?.clusterId;
    // The runner observes again after the prompt. A new comparison would treat the writes made during the prompt as
    // confirmed, and overwrite them.
    const compared = this.shown?.comparison ?? (await this.compare(cluster, keyClient));
    const warnings = this.review.check(await this.isApiServerRunning(keyClient));
    if (this.shown === undefined) {
      this.shown = { clusterId, comparison: { ...compared, warnings: [...compared.warnings, ...warnings] } };
      this.onCompared(this.shown.comparison);
    }
    if (this.shown.clusterId !== clusterId)
      throw new Failure({
        exit: 'refused',
        what: 'the cluster was replaced after the comparison',
        ...refusalAdvice.changedConcurrently(),
      });
    return { cluster, keyClient, comparison: this.shown.comparison };
  }

  plan({ comparison: { counts } }: Observed): number {
    return counts.missing + (this.request.overwrite ? counts.changed : 0);
  }

  outline(total: number, { cluster, comparison: { counts, revision } }: Observed): ChangeOutline {
    const { prefix, exact, source, overwrite, deleted } = this.request;
    const { name } = cluster.topology;
    const steps = [
      ...(counts.missing > 0
        ? [`restore the missing keys${selectedKeysText(this.request)} (${counts.missing})`]
        : []),
      ...(total > counts.missing
        ? [`overwrite the changed keys${selectedKeysText(this.request)} (${counts.changed})`]
        : []),
    ];
    return {
      steps,
      confirmation: overwrite
        ? {
            question: `These keys in ${name} will get their values from ${describeRestoreSource(this.request)}.`,
            name,
          }
        : {
            question: `Restore these keys in ${name} from ${describeRestoreSource(this.request)}?`,
            cluster: name,
          },
      before: { prefix, ...(exact && { exact }), source, ...(deleted && { deleted }), revision, counts },
      resume: fullRestoreCommand(this.request),
    };
  }

  execute(
    total: number,
    { cluster, keyClient, comparison }: Observed,
    operation: AuditedSteps,
  ): Promise<KeyRestoreResult> {
    const { context, request } = this;
    const write = async (signal: AbortSignal, note: (text: string) => void) => {
      const startedMs = performance.now();
      const report = throttleProgress((restored) => note(`${restored} of ${total} keys`));
      const writer = new KeyWriter({
        keyClient,
        limits: etcdRequestLimits(cluster.topology.etcd),
        clock: systemClock,
        beforeBatch: ({ created, overwritten }) => {
          this.snapshot?.requireUnchanged();
          report(created + overwritten);
        },
      });
      const { tally } = writer;
      const end = await writer
        .restore(
          this.protect(this.pairs(keyClient, comparison), this.postgresKeys(keyClient, comparison)),
          request.overwrite,
          signal,
        )
        .catch((error: unknown) => {
          throw keyRestoreFailure(
            error,
            `stopped after restoring ${tally.created + tally.overwritten} of ${total} keys`,
            request,
            cluster.topology.maintenance?.emergencyRetention,
          );
        });
      return {
        ...tally,
        interrupted: end === 'interrupted',
        seconds: (performance.now() - startedMs) / 1_000,
      };
    };
    return context.cancellation.abortable((signal) =>
      operation.step('restore the keys', () =>
        context.progress.phase('Restore the keys', ({ note }) => write(signal, note)),
      ),
    );
  }

  audit({ skipped: _, ...after }: KeyRestoreResult) {
    const isIncomplete = after.tooLarge + this.shown!.comparison.compactedObjects > 0;
    return { outcome: after.interrupted || isIncomplete ? 'failed' : 'ok', after } as const;
  }

  close(): void {
    this.snapshot?.close();
    this.snapshotAfter?.close();
  }

  private async isApiServerRunning(keyClient: FailoverKeyClient): Promise<boolean> {
    if (!this.review.writesObjects) return false;
    const watched = await findWatchedPrefixes(keyClient, [this.request.prefix]).catch((error: unknown) => {
      throw keyAccessFailure(error, 'cannot check for Kubernetes API servers');
    });
    return watched.length > 0;
  }

  private async compare(cluster: Cluster, keyClient: FailoverKeyClient): Promise<PrefixComparison> {
    const {
      request,
      context: { progress },
    } = this;
    const { source, deleted } = request;
    const fail = (error: unknown): never => {
      throw keyRestoreFailure(
        error,
        'cannot compare the keys',
        request,
        cluster.topology.maintenance?.emergencyRetention,
      );
    };
    if ('file' in source)
      await progress.phase('Verify the snapshot', async () => {
        this.snapshot = await SnapshotKeyReader.open(source.path);
        if (source.afterPath !== undefined)
          this.snapshotAfter = await SnapshotKeyReader.open(source.afterPath);
      });
    const backend = this.snapshot?.file.backend;
    const newestRevision = 'revision' in source ? source.revision : backend!.revision;
    const sourceRevision = deleted ? String(Number(deleted.revision) - 1) : newestRevision;
    const oneKey = { from: this.ranges[0]!.from, end: keyAfter(this.ranges[0]!.from) };
    const { revision } = await keyClient.call((client) => client.count(oneKey, '0')).catch(fail);
    refuseFutureRevision(request, revision);
    const skipped = new SkippedObjects();
    const postgresKeys = this.postgresKeys(keyClient, { revision, sourceRevision });
    const difference = await progress.phase('Compare the keys', ({ note }) =>
      summarizeKeyDiff(
        this.protect(this.pairs(keyClient, { revision, sourceRevision }, skipped), postgresKeys, this.review),
        throttleProgress((keys) => note(`${keys} keys`)),
        this.listsAllKeys,
      ).catch(fail),
    );
    const { missing, changed, identical, leased, controlsPostgres } = difference.counts;
    if (missing + changed + identical + leased + controlsPostgres === 0)
      throw skipped.count > 0 ? skipped.failure() : noKeysFailure(request);
    const warnings = [
      ...(skipped.count > 0 ? [skipped.warning()] : []),
      ...[...postgresKeys.paused].map((prefix) =>
        warning(
          'existing',
          `Patroni cluster ${prefix} has lost its configuration, and will be restored paused`,
        ),
      ),
      ...(backend === undefined || (await isSnapshotFromCluster(backend, cluster))
        ? []
        : [warning('requested', 'the snapshot is from another cluster')]),
    ];
    const pausedPatroni = [...postgresKeys.paused];
    return {
      ...difference,
      revision,
      sourceRevision,
      compactedObjects: skipped.missing,
      pausedPatroni,
      warnings,
    };
  }

  private postgresKeys(keyClient: FailoverKeyClient, { revision, sourceRevision }: Revisions): PostgresKeys {
    return new PostgresKeys(async (key) => {
      const range = { from: key, end: keyAfter(key) };
      const source =
        this.snapshot?.keys(range, this.request.deleted && sourceRevision) ??
        keysAtRevision(keyClient, range, sourceRevision);
      const values: Uint8Array[] = [];
      for (const keys of [source, keysAtRevision(keyClient, range, revision)])
        for await (const { value } of keys) values.push(value);
      return values;
    });
  }

  /** `--exact` names one key, and so asks for its unchanged value. */
  private async *protect(
    pairs: AsyncIterable<SourceAndLiveKey>,
    postgresKeys: PostgresKeys,
    review?: WriteReview,
  ): AsyncGenerator<SourceAndLiveKey> {
    for await (const found of pairs) {
      const pair = this.request.exact ? found : await postgresKeys.protect(found);
      review?.add(pair);
      yield pair;
    }
  }

  private async *pairs(
    keyClient: FailoverKeyClient,
    { revision, sourceRevision }: Revisions,
    skipped?: SkippedObjects,
  ): AsyncGenerator<SourceAndLiveKey> {
    const { deleted } = this.request;
    for (const whole of this.ranges) {
      // Keys that are only in the cluster are not reported with --deleted, so they need not be read.
      const range =
        deleted && this.snapshot ? await enclosingKeyRange(this.snapshot.keys(whole, sourceRevision)) : whole;
      if (range === undefined) continue;
      const source =
        this.snapshot?.keys(range, deleted && sourceRevision, deleted && isMarkedForDeletion) ??
        keysAtRevision(keyClient, range, sourceRevision);
      const live = keysAtRevision(keyClient, range, revision);
      if (deleted === undefined) yield* pairSourceAndLiveKeys(source, live);
      else {
        const after =
          (this.snapshotAfter ?? this.snapshot)?.keys(range) ??
          keysAtRevision(keyClient, range, deleted.lastRevision);
        yield* withPreDeletionValues(pairDeletedKeys(source, after, live), keyClient, (marked, current) =>
          skipped?.add(marked, current),
        );
      }
    }
  }
}
