import { isFutureTimestamp, type StoredSnapshot } from '@etcd-agent/protocol';

type Aged = Pick<StoredSnapshot, 'at' | 'origin'> & { readonly ageMs: number };

/**
 * Merges the agents' lists, each of which is in creation order. Whatever its date says, a snapshot never ranks ahead of its
 * successor, and one from the future ranks last.
 */
export function mergeSnapshotsNewestFirst<Snapshot extends Aged>(
  lists: readonly (readonly Snapshot[])[],
): Snapshot[] {
  const ranked = lists.flatMap((list) => {
    let successorMs = Number.NEGATIVE_INFINITY;
    return list.toReversed().map((snapshot) => {
      const { at, origin, ageMs } = snapshot;
      if (isFutureTimestamp(at, Date.parse(at) + ageMs)) return { snapshot, ageMs: Number.MAX_VALUE };
      if (origin === 'received') return { snapshot, ageMs };
      successorMs = Math.max(successorMs, ageMs);
      return { snapshot, ageMs: successorMs };
    });
  });
  return ranked.sort((a, b) => a.ageMs - b.ageMs).map(({ snapshot }) => snapshot);
}
