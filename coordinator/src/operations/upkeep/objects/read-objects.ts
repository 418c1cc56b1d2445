/** Reads a Namespace or CRD and its objects from an earlier revision or a snapshot. */
import { applicationKeyRanges, kubernetes, type StoredKey } from '@etcd-agent/etcd';
import { Failure } from '../../../base/failure.js';
import type { PhaseReport } from '../../../base/progress.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { isFromCluster } from '../../backup/snapshots/snapshot-file.js';
import type { FailoverKeyClient } from '../keys/failover-key-client.js';
import { keysAtRevision } from '../keys/key-difference.js';
import { onceASecond } from '../keys/once-a-second.js';
import { type KeySource, sourceText } from '../keys/restore-request.js';
import { SnapshotSource } from '../keys/snapshot-source.js';
import { type Deletion, objectsCommand } from './find-deletion.js';
import { rangeUnder } from './live-reader.js';
import type { ValueSpool } from './value-spool.js';

export interface ObjectRequest extends KeySource {
  readonly cluster: Cluster;
  readonly reach: FailoverKeyClient;
  readonly spool: ValueSpool;
  readonly target: kubernetes.Target;
  /** Undefined if the operator chose the source. */
  readonly deletion: Deletion | undefined;
}

export interface Selection extends ObjectRequest {
  readonly objects: readonly kubernetes.SourceObject[];
  readonly sourceRevision: string;
  readonly isFromOtherCluster: boolean;
}

export async function readObjects(request: ObjectRequest, { note }: PhaseReport): Promise<Selection> {
  const { cluster, reach, spool, target, deletion, source, deleted } = request;
  if ('revision' in source) await refuseFutureRevision(request, source.revision);
  const snapshot = 'file' in source ? await SnapshotSource.open(source.path) : undefined;
  const newest = 'revision' in source ? source.revision : snapshot!.file.backend.revision;
  const sourceRevision = deleted ? String(Number(deleted.revision) - 1) : newest;
  // Each range of a snapshot costs a scan of the whole file.
  const prefixes = (snapshot ? undefined : deletion?.directories) ?? kubernetes.prefixesOf(target.root);
  const report = onceASecond((count) => note(`${count} keys`));
  async function* keys(): AsyncGenerator<StoredKey> {
    let count = 0;
    for (const range of applicationKeyRanges(prefixes.map(rangeUnder)))
      for await (const key of snapshot?.keys(range, sourceRevision) ??
        keysAtRevision(reach, range, sourceRevision)) {
        count += 1;
        report(count);
        yield key;
      }
  }
  try {
    const presumed = deletion?.presumedDependents && new Set(deletion.presumedDependents);
    const objects = await kubernetes.selectObjects(target, keys(), spool.store, presumed);
    snapshot?.requireUnchanged();
    requireIntactTarget(request, objects);
    const isFromOtherCluster =
      snapshot !== undefined && !isFromCluster(snapshot.file.backend, cluster.nodeAddresses);
    return { ...request, objects, sourceRevision, isFromOtherCluster };
  } finally {
    snapshot?.close();
  }
}

async function refuseFutureRevision({ reach, target }: ObjectRequest, requested: string): Promise<void> {
  const { revision } = await reach.call((client) =>
    client.count(rangeUnder(kubernetes.targetKey(target)), '0'),
  );
  if (BigInt(requested) <= BigInt(revision)) return;
  throw new Failure({
    exit: 'usage',
    what: `revision ${requested} does not exist yet; the cluster is at revision ${revision}`,
    next: searchAdvice(target),
  });
}

function requireIntactTarget(request: ObjectRequest, objects: readonly kubernetes.SourceObject[]): void {
  const { target } = request;
  const key = kubernetes.targetKey(target);
  const found = objects.find((object) => object.key === key);
  if (found !== undefined && !kubernetes.isTerminating(found)) return;
  throw new Failure({
    exit: 'failed',
    what: `${target.kind} ${target.name} ${found ? 'is already terminating' : 'does not exist'} in ${sourceText(request)}`,
    next: searchAdvice(target),
  });
}

function searchAdvice(target: kubernetes.Target): string {
  return `${objectsCommand(target)} --dry-run   # finds the moment before the deletion`;
}
