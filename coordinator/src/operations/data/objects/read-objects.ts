/** Reads a Namespace or CRD and its objects from an earlier revision or a snapshot. */
import { applicationKeyRanges, kubernetes, type StoredKey } from '@etcd-agent/etcd';
import type { Warning } from '../../../base/advice/warning.js';
import { Failure } from '../../../base/failure.js';
import type { PhaseReporter } from '../../../base/progress.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { isSnapshotFromCluster } from '../../backup/snapshots/snapshot-file.js';
import type { FailoverKeyClient } from '../keys/failover-key-client.js';
import { keysAtRevision } from '../keys/key-difference.js';
import { describeRestoreSource, type KeyRestoreSource } from '../keys/restore-request.js';
import { SnapshotKeyReader } from '../keys/snapshot-key-reader.js';
import { throttleProgress } from '../keys/throttle-progress.js';
import { type ObjectDeletion, type RestoreTarget, restoreObjectsCommand } from './find-deletion.js';
import { keyRangeUnderPrefix } from './live-reader.js';
import { listUnparsedKeys, missingUnparsedKeys } from './unparsed-keys.js';
import type { ValueSpool } from './value-spool.js';

export interface ObjectRestoreRequest extends KeyRestoreSource {
  readonly cluster: Cluster;
  readonly keyClient: FailoverKeyClient;
  readonly spool: ValueSpool;
  readonly target: kubernetes.CascadeTarget;
  /** Undefined if the operator chose the source. */
  readonly deletion: ObjectDeletion | undefined;
}

export interface ObjectSelection extends Omit<ObjectRestoreRequest, 'target'> {
  readonly target: RestoreTarget;
  /** With `--objects`, all roots of the deletion. `objects` counts the selected ones of each. */
  readonly roots?: readonly { readonly name: string; readonly objects: number }[];
  /** The command that repeats this selection, if the target and the source do not determine it. */
  readonly command?: string;
  /** The keys whose intact values precede the available history. */
  readonly unavailable?: readonly string[];
  readonly selectionWarnings?: readonly Warning[];
  readonly objects: readonly kubernetes.SourceObject[];
  /** The deleted keys that are not among the objects, because their layout is unknown. */
  readonly unparsed?: readonly string[];
  readonly sourceRevision: string;
  readonly isFromOtherCluster: boolean;
}

export async function readKubernetesObjects(
  request: ObjectRestoreRequest,
  { note }: PhaseReporter,
): Promise<ObjectSelection> {
  const { cluster, keyClient, spool, target, deletion, source, deleted } = request;
  if ('revision' in source) await refuseFutureRevision(request, source.revision);
  const snapshot = 'file' in source ? await SnapshotKeyReader.open(source.path) : undefined;
  const newest = 'revision' in source ? source.revision : snapshot!.file.backend.revision;
  const sourceRevision = deleted ? String(Number(deleted.revision) - 1) : newest;
  // Each range of a snapshot costs a scan of the whole file.
  const directories = snapshot ? undefined : deletion?.directories;
  const prefixes = directories ?? kubernetes.registryPrefixesOf(target.root);
  const report = throttleProgress((count) => note(`${count} keys`));
  async function* keys(): AsyncGenerator<StoredKey> {
    let count = 0;
    for (const range of applicationKeyRanges(prefixes.map(keyRangeUnderPrefix)))
      for await (const key of snapshot?.keys(range, sourceRevision) ??
        keysAtRevision(keyClient, range, sourceRevision)) {
        count += 1;
        report(count);
        yield key;
      }
  }
  try {
    const presumed = deletion?.presumedDependents && new Set(deletion.presumedDependents);
    const selected = await kubernetes.selectObjects(target, keys(), spool.store, presumed);
    const objects = selected.filter(({ relation }) => relation !== 'unparsed');
    snapshot?.requireUnchanged();
    requireIntactTarget(request, objects);
    const isFromOtherCluster =
      snapshot !== undefined && !(await isSnapshotFromCluster(snapshot.file.backend, cluster));
    // The directories are those of the keys that the agent could parse.
    const earlier = directories
      ? await listUnparsedKeys(keyClient, target.root, sourceRevision)
      : selected.filter(({ relation }) => relation === 'unparsed').map(({ key }) => key);
    const unparsed = await missingUnparsedKeys(keyClient, target, earlier);
    return { ...request, objects, unparsed, sourceRevision, isFromOtherCluster };
  } finally {
    snapshot?.close();
  }
}

async function refuseFutureRevision(
  { keyClient, target }: ObjectRestoreRequest,
  requested: string,
): Promise<void> {
  const { revision } = await keyClient.call((client) =>
    client.count(keyRangeUnderPrefix(kubernetes.cascadeTargetKey(target)), '0'),
  );
  if (BigInt(requested) <= BigInt(revision)) return;
  throw new Failure({
    exit: 'usage',
    what: `revision ${requested} does not exist yet; the cluster is at revision ${revision}`,
    next: searchAdvice(target),
  });
}

function requireIntactTarget(
  request: ObjectRestoreRequest,
  objects: readonly kubernetes.SourceObject[],
): void {
  const { target } = request;
  const key = kubernetes.cascadeTargetKey(target);
  const found = objects.find((object) => object.key === key);
  if (found !== undefined && !kubernetes.isTerminating(found)) return;
  throw new Failure({
    exit: 'failed',
    what: `${target.kind} ${target.name} ${found ? 'is already terminating' : 'does not exist'} in ${describeRestoreSource(request)}`,
    next: searchAdvice(target),
  });
}

function searchAdvice(target: kubernetes.CascadeTarget): string {
  return `${restoreObjectsCommand(target)} --dry-run   # finds the moment before the deletion`;
}
