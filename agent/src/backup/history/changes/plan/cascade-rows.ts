/** Lists a Kubernetes deletion as one change. */
import { formatKey, kubernetes } from '@etcd-agent/etcd';
import type { KeyChange } from '@etcd-agent/protocol';
import { historyLimits } from '@etcd-agent/protocol';
import type { ChangeAuthors } from './authors.js';
import { type ChangeRow, toChangeRow } from './change-row.js';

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

/** The undo names every root, so this also bounds its command line. A larger deletion lists only a sample. */
export const rootNamesBytesMax = 16 * 1024;
const sampledRoots = 3;

export interface DeletionSummary {
  readonly deletion: kubernetes.Deletion;
  /** The delete of its main root, by which its user is found. */
  readonly row: ChangeRow;
}

export function summarizeDeletion(deletion: kubernetes.Deletion): DeletionSummary {
  const { path, lastRevision } = kubernetes.rootsByImportance(deletion)[0]!;
  const key = Buffer.from(path.key, 'latin1');
  return {
    deletion,
    row: toChangeRow({
      revision: lastRevision,
      operation: 'delete',
      key,
      value: Buffer.of(),
      hasLease: false,
    }),
  };
}

export function describeDeletion(
  { deletion, row }: DeletionSummary,
  authors: ChangeAuthors,
  filter: kubernetes.LogFilter,
): Change {
  const { families, first, last } = deletion;
  const roots = kubernetes.rootsByImportance(deletion);
  const names = [...new Set(roots.map(({ path, kind }) => kubernetes.objectName(path, kind)))];
  const members = families.flatMap((family) => family.members);
  const cascade = filter.cascadeOf(roots[0]!);
  return {
    ...(cascade && describeCascadingDelete(cascade, false)),
    revision: first,
    lastRevision: members.reduce((newest, { lastRevision }) => Math.max(newest, lastRevision), last),
    operation: 'delete',
    key: formatKey(Buffer.from(row.key.slice(0, historyLimits.keyBytesMax), 'latin1')),
    keys: new Set(members.map(({ path }) => path.key)).size,
    leased: members.filter(({ values }) => values[0]?.hasLease).length,
    user: authors.attribute(row).user,
    truncated: row.key.length > historyLimits.keyBytesMax,
    objects: {
      registry: roots[0]!.path.root,
      lastRootRevision: last,
      names:
        Buffer.byteLength(JSON.stringify(names)) <= rootNamesBytesMax
          ? names
          : names.slice(0, sampledRoots).map((name) => name.slice(0, historyLimits.keyBytesMax)),
      roots: names.length,
      isTerminating: roots.some(
        ({ isDeleted, nextRevision }) => !isDeleted && !Number.isFinite(nextRevision),
      ),
      isRoutine: kubernetes.isBackgroundDeletion(deletion),
    },
  };
}
