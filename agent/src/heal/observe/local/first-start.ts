/** Distinguishes a member that has lost its data from one that has yet to start, if this host has no record of a start. */
import type { ObservedState } from '../../plan/observed-state.js';

/**
 * A restore can finish without this node, which then has no first start to come. Its member is listed if the node failed
 * during the restore, and absent if `--without` excluded it. A node that is joining or was removed has its own rules.
 */
export function isPastFirstStart(
  localNode: ObservedState['localNode'],
  cluster: ObservedState['cluster'],
  { wal }: Pick<ObservedState['data'], 'wal'>,
): boolean {
  if (cluster.kind !== 'known') return false;
  const isRestored = localNode.previousIds.length > 0;
  const entry = cluster.members.find(({ id }) => id === localNode.memberId);
  if (entry !== undefined) return entry.clientURLs.length > 0 || isRestored;
  return (
    isRestored && wal.kind === 'none' && localNode.replaces === undefined && localNode.removedBy === undefined
  );
}
