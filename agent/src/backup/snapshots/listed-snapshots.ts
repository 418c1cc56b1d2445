/** Selects the snapshots that an agent shows to the coordinator, which may include those of other nodes. */
import { historyIdOf, type StoredSnapshot, storedSnapshotsMax } from '@etcd-agent/protocol';
import type { HealAssessment } from '../../heal/assessment.js';
import { inCreationOrder } from './retention/snapshot-order.js';
import type { SnapshotEntry } from './snapshot-store.js';

/** Omits the snapshots that a running peer lists itself. If there are too many, this node's own come first. */
export function listedEntries(
  entries: readonly SnapshotEntry[],
  assessment: HealAssessment | undefined,
): SnapshotEntry[] {
  const isRunning = (node: string) =>
    assessment?.observation.peers.some(
      (peer) =>
        peer.node === node &&
        peer.kind === 'up' &&
        peer.view.bootstrapId === assessment.spec.cluster.bootstrapId,
    );
  return [
    ...entries.filter(({ ownership }) => ownership.kind === 'uncertain'),
    ...entries.filter(({ ownership }) => ownership.kind === 'cluster' && !isRunning(ownership.node)),
    ...entries.filter(({ ownership }) => ownership.kind === 'own'),
  ].slice(-storedSnapshotsMax);
}

/**
 * Like `listedEntries`, in creation order.
 * @param isDiscarded whether one of this node's snapshots precedes a restore
 */
export function listedSnapshots(
  entries: readonly SnapshotEntry[],
  assessment: HealAssessment | undefined,
  isDiscarded: (at: string) => boolean,
  nowMs: number,
): StoredSnapshot[] {
  const listed = listedEntries(entries, assessment);
  const history = assessment && historyIdOf(assessment.spec.cluster);
  const isCurrent = ({ snapshot, ownership }: SnapshotEntry) =>
    ownership.kind === 'cluster'
      ? ownership.history === history
      : ownership.kind === 'own' && !isDiscarded(snapshot.at);
  const current = new Set(listed.filter(isCurrent).map(({ snapshot }) => snapshot.at));
  return inCreationOrder(
    listed.map(({ snapshot }) => snapshot),
    (at) => !current.has(at),
    nowMs,
  );
}
