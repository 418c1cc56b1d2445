/**
 * The `data restore` operation. It compares the source with the cluster at one revision and keeps only the counts. After
 * the confirmation it repeats the comparison at that same revision, and writes the keys as they stream past.
 */

import { type KeyRange, keyAfter, kubernetes, latin1, pageBytesMax } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import { refusals } from '../../../base/advice/refusals.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { type Cluster, openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { isFromCluster } from '../../backup/snapshots/snapshot-file.js';
import type { Change, Outline, Scope, Steps } from '../../runner/change.js';
import type { FailoverKeyClient } from './failover-key-client.js';
import { openKeyClient } from './failover-key-client.js';
import { isMarked, SkippedObjects, withIntactValues } from './intact-values.js';
import {
  type Difference,
  keysAtRevision,
  pairDeletedKeys,
  pairKeys,
  spanOf,
  summarize,
} from './key-difference.js';
import { parseEscapedKey } from './key-text.js';
import { onceASecond } from './once-a-second.js';
import { deletionRanges, invalidPrefixReason } from './plan/deletion-ranges.js';
import { type KeyPair, requestLimits } from './plan/restore-plan.js';
import { noKeysFailure, refuseFutureRevision, restoreFailure } from './restore-failures.js';
import { KeyWriter, type RestoreTally } from './restore-keys.js';
import { fullRestoreCommand, type KeyRestoreRequest, sourceText, underText } from './restore-request.js';
import { SnapshotSource } from './snapshot-source.js';

export interface Comparison extends Difference {
  /** The cluster revision that the source was compared with. */
  readonly revision: string;
  readonly sourceRevision: string;
  readonly warnings: readonly string[];
}

export interface KeysRestored extends Readonly<RestoreTally> {
  readonly interrupted: boolean;
  readonly seconds: number;
}

interface Observed {
  readonly cluster: Cluster;
  readonly reach: FailoverKeyClient;
  readonly comparison: Comparison;
}

/** Returns the key ranges under the prefix, or all application keys if it is empty. Throws Failure if the prefix is invalid. */
export function restoreRanges(prefix: string): readonly KeyRange[] {
  const prefixes = [parseEscapedKey(prefix)];
  const why = prefix === '' ? undefined : invalidPrefixReason(prefixes);
  if (why !== undefined) throw new Failure({ exit: 'usage', what: why, ...refusals.restoreUsage() });
  return deletionRanges(prefixes);
}

/** The plan is the number of keys to write. Call `close` after the run. */
export class RestorePrefixChange implements Change<Observed, number, KeysRestored> {
  readonly action = 'data restore';
  readonly interruptsMembers = false;
  readonly excludesMaintenance = false;
  readonly duringAdoption = 'onceTaken';
  private readonly ranges: readonly KeyRange[];
  private snapshot: SnapshotSource | undefined;
  private snapshotAfter: SnapshotSource | undefined;
  private shown: { readonly clusterId: string | undefined; readonly comparison: Comparison } | undefined;

  constructor(
    private readonly context: CommandContext,
    private readonly request: KeyRestoreRequest,
    private readonly onCompared: (comparison: Comparison) => void,
    private readonly listsAllKeys: boolean,
  ) {
    this.ranges = restoreRanges(request.prefix);
  }

  async observe(scope: Scope): Promise<Observed> {
    const cluster = await openCluster(this.context.stateDir);
    const reach = await openKeyClient(
      this.context,
      pageBytesMax + requestLimits(cluster.topology.etcd).bytes,
    );
    scope.defer(() => reach.close());
    const clusterId = (await readClusterRecord(cluster.state))?.clusterId;
    // The runner observes again after the prompt. A new comparison would treat the writes made during the prompt as
    // confirmed, and overwrite them.
    if (this.shown === undefined) {
      this.shown = { clusterId, comparison: await this.compare(cluster, reach) };
      this.onCompared(this.shown.comparison);
    }
    if (this.shown.clusterId !== clusterId)
      throw new Failure({
        exit: 'refused',
        what: 'the cluster was replaced after the comparison',
        ...refusals.changedMeanwhile(),
      });
    return { cluster, reach, comparison: this.shown.comparison };
  }

  plan({ comparison: { counts } }: Observed): number {
    return counts.missing + (this.request.overwrite ? counts.changed : 0);
  }

  outline(total: number, { cluster, comparison: { counts, revision } }: Observed): Outline {
    const { prefix, source, overwrite, deleted } = this.request;
    const { name } = cluster.topology;
    const steps = [
      ...(counts.missing > 0 ? [`restore the missing keys${underText(prefix)} (${counts.missing})`] : []),
      ...(total > counts.missing
        ? [`overwrite the changed keys${underText(prefix)} (${counts.changed})`]
        : []),
    ];
    return {
      steps,
      confirmation: overwrite
        ? { question: `These keys in ${name} will get their values from ${sourceText(this.request)}.`, name }
        : { question: `Restore these keys in ${name} from ${sourceText(this.request)}?` },
      before: { prefix, source, ...(deleted && { deleted }), revision, counts },
      resume: fullRestoreCommand(this.request),
    };
  }

  execute(total: number, { cluster, reach, comparison }: Observed, operation: Steps): Promise<KeysRestored> {
    const { context, request } = this;
    const write = async (signal: AbortSignal, note: (text: string) => void) => {
      const began = performance.now();
      const report = onceASecond((restored) => note(`${restored} of ${total} keys`));
      const writer = new KeyWriter({
        reach,
        limits: requestLimits(cluster.topology.etcd),
        clock: systemClock,
        beforeBatch: ({ created, overwritten }) => {
          this.snapshot?.requireUnchanged();
          report(created + overwritten);
        },
      });
      const { tally } = writer;
      const end = await writer
        .restore(this.pairs(reach, comparison), request.overwrite, signal)
        .catch((error: unknown) => {
          throw restoreFailure(
            error,
            `stopped after restoring ${tally.created + tally.overwritten} of ${total} keys`,
            request,
            cluster.topology.maintenance?.emergencyRetention,
          );
        });
      return { ...tally, interrupted: end === 'interrupted', seconds: (performance.now() - began) / 1_000 };
    };
    return context.cancellation.abortable((signal) =>
      operation.step('restore the keys', () =>
        context.progress.phase('Restore the keys', ({ note }) => write(signal, note)),
      ),
    );
  }

  audit({ skipped: _, ...after }: KeysRestored) {
    return { outcome: after.interrupted || after.tooLarge > 0 ? 'failed' : 'ok', after } as const;
  }

  close(): void {
    this.snapshot?.close();
    this.snapshotAfter?.close();
  }

  private async compare(cluster: Cluster, reach: FailoverKeyClient): Promise<Comparison> {
    const {
      request,
      context: { progress },
    } = this;
    const { prefix, source, deleted } = request;
    const fail = (error: unknown): never => {
      throw restoreFailure(
        error,
        'cannot compare the keys',
        request,
        cluster.topology.maintenance?.emergencyRetention,
      );
    };
    if ('file' in source)
      await progress.phase('Verify the snapshot', async () => {
        this.snapshot = await SnapshotSource.open(source.path);
        if (source.afterPath !== undefined) this.snapshotAfter = await SnapshotSource.open(source.afterPath);
      });
    const backend = this.snapshot?.file.backend;
    const newestRevision = 'revision' in source ? source.revision : backend!.revision;
    const sourceRevision = deleted ? String(Number(deleted.revision) - 1) : newestRevision;
    const oneKey = { from: this.ranges[0]!.from, end: keyAfter(this.ranges[0]!.from) };
    const { revision } = await reach.call((client) => client.count(oneKey, '0')).catch(fail);
    refuseFutureRevision(request, revision);
    const skipped = new SkippedObjects();
    const difference = await progress.phase('Compare the keys', ({ note }) =>
      summarize(
        this.pairs(reach, { revision, sourceRevision }, skipped),
        onceASecond((keys) => note(`${keys} keys`)),
        this.listsAllKeys,
      ).catch(fail),
    );
    const { missing, changed, identical, leased } = difference.counts;
    if (missing + changed + identical + leased === 0)
      throw skipped.count > 0 ? skipped.failure() : noKeysFailure(request);
    const warnings = [
      ...(skipped.count > 0 ? [skipped.warning()] : []),
      ...(backend === undefined || isFromCluster(backend, cluster.nodeAddresses)
        ? []
        : ['the snapshot is from another cluster, or predates an address change']),
      ...(kubernetes.overlaps(latin1(parseEscapedKey(prefix)))
        ? [
            'if Kubernetes uses these keys, its controllers may delete restored objects whose owners are missing; stop the API servers first, or use --namespace or --crd',
          ]
        : []),
    ];
    return { ...difference, revision, sourceRevision, warnings };
  }

  private async *pairs(
    reach: FailoverKeyClient,
    { revision, sourceRevision }: Pick<Comparison, 'revision' | 'sourceRevision'>,
    skipped?: SkippedObjects,
  ): AsyncGenerator<KeyPair> {
    const { deleted } = this.request;
    for (const whole of this.ranges) {
      // Keys that are only in the cluster are not reported with --deleted, so they need not be read.
      const range =
        deleted && this.snapshot ? await spanOf(this.snapshot.keys(whole, sourceRevision)) : whole;
      if (range === undefined) continue;
      const source =
        this.snapshot?.keys(range, deleted && sourceRevision, deleted && isMarked) ??
        keysAtRevision(reach, range, sourceRevision);
      const live = keysAtRevision(reach, range, revision);
      if (deleted === undefined) yield* pairKeys(source, live);
      else {
        const after =
          (this.snapshotAfter ?? this.snapshot)?.keys(range) ??
          keysAtRevision(reach, range, deleted.lastRevision);
        yield* withIntactValues(pairDeletedKeys(source, after, live), reach, (marked) =>
          skipped?.add(marked),
        );
      }
    }
  }
}
