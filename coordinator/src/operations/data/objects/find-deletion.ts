/** Finds the cluster's Kubernetes prefix, and the deletion of a Namespace or CRD in its history. */

import { decodeLatin1, formatKey, kubernetes } from '@etcd-agent/etcd';
import type { CascadeDeleteSummary } from '@etcd-agent/protocol';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { localTimeText } from '../../../base/point-in-time.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { readKeyHistory } from '../history/read-log.js';
import { parseEscapedKey } from '../keys/key-text.js';
import { formatRevisionRange, type RevisionRange } from '../keys/restore-request.js';

export interface ObjectDeletion extends CascadeDeleteSummary {
  readonly range: RevisionRange;
  readonly at: string | null;
}

/** A Namespace or CRD, or the objects of any deletion, whose `name` lists the roots. */
export type RestoreTarget =
  kubernetes.CascadeTarget | { readonly root: string; readonly kind: 'objects'; readonly name: string };

const namedRootsCharsMax = 60;

export async function findTargetObject<Named extends Omit<RestoreTarget, 'root'>>(
  reader: kubernetes.LiveKeyReader,
  named: Named,
  prefix: string,
): Promise<Named & { readonly root: string }> {
  const roots = await kubernetes.findRegistryRoots(reader, decodeLatin1(parseEscapedKey(prefix)));
  if (roots.length === 1) return { ...named, root: roots[0]! };
  if (roots.length === 0)
    throw new Failure({
      exit: 'failed',
      what: `no Kubernetes cluster stores its objects ${prefix === '' ? 'in this etcd' : `under ${prefix}`}`,
      cause: `with --${named.kind}, the optional prefix is the API server's --etcd-prefix`,
      next: `${coordinator()} data list`,
    });
  throw new Failure({
    exit: 'usage',
    what: 'several Kubernetes clusters share this etcd; name the prefix of one',
    next: roots.map((root) => `${restoreObjectsCommand({ ...named, root })} --dry-run`).join('\n'),
  });
}

export function restoreObjectsCommand({ root, kind, name }: RestoreTarget): string {
  const prefix = kubernetes.defaultRegistryRoots.includes(root) ? '' : `${shellQuote(escapedKey(root))} `;
  const command = `${coordinator()} data restore ${prefix}--${kind}`;
  return kind === 'objects' ? command : `${command} ${shellQuote(escapedKey(name))}`;
}

/** The options of `data restore --objects`. */
export interface UndoOptions {
  /** The API server's prefix. */
  readonly root: string;
  /** Undefined for the latest deletion of the objects in `only`. */
  readonly deleted: RevisionRange | undefined;
  /** A snapshot that selects a history from before a restore. */
  readonly from: string | undefined;
  readonly only: readonly string[];
}

export function undoObjectsCommand({ root, from, deleted, only }: UndoOptions): string {
  const options = [
    ...(from === undefined ? [] : ['--from', from]),
    ...(deleted === undefined ? [] : ['--deleted', formatRevisionRange(deleted)]),
    ...only.flatMap((each) => ['--only', each]),
  ];
  return [restoreObjectsCommand({ root, kind: 'objects', name: '' }), ...options.map(shellQuote)].join(' ');
}

export function listDeletionsAdvice(root: string): string {
  return `${coordinator()} data log ${shellQuote(escapedKey(root))}   # prints the undo of each deletion`;
}

export function describeTarget({ kind, name }: RestoreTarget): string {
  return kind === 'objects' ? name : `${kind} ${name}`;
}

export function formatRoots(names: readonly string[], total: number = names.length): string {
  const shown = names.slice(0, 3);
  while (shown.length > 1 && shown.join(', ').length > namedRootsCharsMax) shown.pop();
  return shown.join(', ') + (total > shown.length ? ` and ${total - shown.length} more` : '');
}

export function escapedKey(key: string): string {
  return formatKey(Buffer.from(key, 'latin1'));
}

/** @param revision one within the deletion, or null for the latest deletion */
export async function findObjectDeletion(
  context: CommandContext,
  cluster: Cluster,
  target: kubernetes.CascadeTarget,
  revision: number | null,
): Promise<ObjectDeletion> {
  const { root, kind, name } = target;
  const key = kubernetes.cascadeTargetKey(target);
  const { changes, historyAfter, warnings } = await readKeyHistory(context, cluster, {
    prefix: escapedKey(key),
    deletion: { root, revision },
    since: { kind: 'revision', revision: 1, typed: '1' },
    until: undefined,
    from: undefined,
    limit: 1,
    values: false,
  });
  for (const text of warnings) context.terminal.show(warning('unknown', text));
  const [found] = changes;
  if (found?.cascade?.isComplete) {
    const range = { revision: String(found.revision), lastRevision: String(found.lastRevision) };
    return { ...found.cascade, range, at: found.at };
  }
  const start =
    historyAfter &&
    `revision ${historyAfter.revision}${historyAfter.at ? ` (${localTimeText(historyAfter.at)})` : ''}`;
  throw new Failure({
    exit: 'failed',
    what: found
      ? `the deletion of ${kind} ${name} began before the available history`
      : `found no deletion of ${kind} ${name}${revision === null ? '' : ` at revision ${revision}`}`,
    where: [start ? `the available history begins after ${start}` : 'the whole history was searched'],
    ...(!found && {
      cause: `the name ${revision === null ? '' : 'or revision '}is wrong, it was not deleted, ${start ? 'the deletion is older, ' : ''}or the ${kind} object is encrypted or was deleted directly in etcd`,
    }),
    next: [
      `${coordinator()} data log ${shellQuote(escapedKey(kubernetes.keyDirectoryOf(key)))}   # lists the recent deletions`,
      `${coordinator()} snapshot list`,
      `to choose the state yourself: ${restoreObjectsCommand(target)} --from SNAPSHOT   # or --until TIME`,
    ].join('\n'),
  });
}
