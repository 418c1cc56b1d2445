/** Lists the deletion of a Kubernetes Namespace or CRD as one change. */
import { formatKey, kubernetes } from '@etcd-agent/etcd';
import type { KeyChange } from '@etcd-agent/protocol';

type Change = Omit<KeyChange, 'at'>;

/** Both lists must fit into a worker's result. Without them, a restore reads more and presumes nothing. */
const listBytesMax = 400 * 1024;

/** @param isDetailed whether to add the lists that a restore uses */
export function describeCascadingDelete(cascade: kubernetes.DeletionCascade, isDetailed: boolean): Change {
  const { target, revision, lastRevision, objects, isComplete, preceding, previousRevision } = cascade;
  const bounded = (list: readonly string[] | undefined): string[] | undefined =>
    isDetailed && list && Buffer.byteLength(JSON.stringify(list)) <= listBytesMax ? [...list] : undefined;
  return {
    revision,
    lastRevision,
    operation: 'delete',
    key: formatKey(Buffer.from(kubernetes.cascadeTargetKey(target), 'latin1')),
    keys: objects,
    leased: 0,
    user: null,
    truncated: false,
    cascade: {
      target,
      isComplete,
      preceding,
      previousRevision,
      directories: bounded(cascade.directories),
      presumedDependents: bounded(cascade.presumedDependents),
    },
  };
}

/** Merges both lists, newest first. If older rows were omitted, older cascades are too. */
export function withCascadingDeletes(
  rows: readonly Change[],
  cascades: readonly Change[],
  more: boolean,
): Change[] {
  const oldest = more ? (rows.at(-1)?.lastRevision ?? 0) : 0;
  return [...rows, ...cascades.filter(({ lastRevision }) => lastRevision >= oldest)].sort(
    (a, b) => b.lastRevision - a.lastRevision,
  );
}
