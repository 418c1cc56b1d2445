/** Lets `data restore --until` read from etcd's own history, which needs no archive and no replay. */
import { EtcdError, keyAfter, pageBytesMax } from '@etcd-agent/etcd';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { PointInTime } from '../../../base/point-in-time.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import type { RecoveryTarget } from '../../backup/history/plan/recovery-windows.js';
import {
  pinUntilOption,
  type ResolvedPointInTime,
  toResolvedPointInTime,
} from '../../backup/history/point-in-time.js';
import {
  currentHistoryId,
  recoveryTargetAtRevision,
  resolveRecoveryTarget,
  withHistoryAgents,
} from '../../backup/history/resolve-recovery-target.js';
import { type FailoverKeyClient, openKeyClient } from '../keys/failover-key-client.js';
import { keyAccessFailure } from '../keys/restore-failures.js';

const anyKey = { from: Uint8Array.of(0), end: keyAfter(Uint8Array.of(0)) };

/** Returns undefined if only the archive can have that state. */
export async function resolveUncompactedRevision(
  context: CommandContext,
  cluster: Cluster,
  until: PointInTime,
): Promise<ResolvedPointInTime | undefined> {
  pinUntilOption(until);
  const keyClient = await openKeyClient(context, pageBytesMax);
  try {
    const point = await pointOf(context, cluster, until);
    if (point === undefined || point.target === 'end') return undefined;
    const { revision } = point.target;
    if (!(await isCompacted(keyClient, revision))) return toResolvedPointInTime(until, revision, point);
    context.terminal.show(`etcd has compacted revision ${revision}`);
    return undefined;
  } finally {
    keyClient.close();
  }
}

async function isCompacted(keyClient: FailoverKeyClient, revision: number): Promise<boolean> {
  try {
    await keyClient.call(async (client) => {
      const current = await client.count(anyKey, '0');
      // The comparison reports a future revision, with advice.
      if (revision < Number(current.revision)) await client.count(anyKey, String(revision));
    });
    return false;
  } catch (error) {
    if (error instanceof EtcdError && error.kind === 'compacted') return true;
    throw keyAccessFailure(error, `cannot read revision ${revision}`);
  }
}

async function pointOf(
  { progress }: CommandContext,
  cluster: Cluster,
  until: PointInTime,
): Promise<RecoveryTarget | undefined> {
  if (until.kind !== 'time') return recoveryTargetAtRevision(until);
  const history = await currentHistoryId(cluster);
  if (history === undefined) return undefined;
  return progress.phase('Find the revision', () =>
    withHistoryAgents(cluster, (connections) => resolveRecoveryTarget(connections, history, until)).catch(
      (error: unknown) => {
        if (error instanceof Failure && cluster.topology.snapshots?.continuous) return undefined;
        throw error;
      },
    ),
  );
}
