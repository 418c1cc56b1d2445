/**
 * Saves an on-demand snapshot and records it in the audit log. Taking a snapshot does not modify the cluster, so the
 * state directory is not locked and `runChange` is not used.
 */
import { FileError } from '@etcd-agent/platform';
import type { CommandContext } from '../../../base/context.js';
import { withMaintenancePaused } from '../../../cluster/agents/agent-lease.js';
import { requireBootstrappedRecord } from '../../../cluster/record/bootstrapped-record.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { runAudited } from '../../../store/audit/operation.js';
import type { TakeSnapshotRequest } from './take-snapshot.js';
import { type TakenSnapshot, takeSnapshot, verifyTakenSnapshot } from './take-snapshot.js';

export async function takeOnDemandSnapshot(
  context: CommandContext,
  request: TakeSnapshotRequest & { readonly verify: boolean },
): Promise<TakenSnapshot> {
  const { stateDir, progress, cancellation } = context;
  const cluster = await openCluster(stateDir);
  await requireBootstrappedRecord(cluster);
  const plan = [
    `save a snapshot ${request.from === undefined ? 'from a healthy member, preferably a follower' : `from ${request.from}`}`,
    ...(request.verify ? ['test the restore on an agent'] : []),
  ];
  let whole: TakenSnapshot | undefined;
  return runAudited(
    cluster.state,
    { action: 'snapshot save', plan },
    async (operation) => {
      const saved = await operation.step('save', () =>
        withMaintenancePaused(context, { action: 'snapshot save', interruptsMembers: false }, () =>
          cancellation.abortable(async (signal) => {
            whole = await takeSnapshot(cluster, { ...request, signal }, progress);
            return whole;
          }),
        ),
      );
      return request.verify
        ? operation.step('verify', () => verifyTakenSnapshot(cluster, saved, progress))
        : saved;
    },
    ({ file, node, revision, keys, bytes, sha256 }) => ({ file, node, revision, keys, bytes, sha256 }),
  ).catch((error: unknown) => {
    // Return the saved snapshot even if writing to the audit log fails (for example, because the disk is full).
    if (whole === undefined || request.verify || !(error instanceof FileError)) throw error;
    return { ...whole, unlisted: error.message };
  });
}
