/** Resolves the names of `--only`: to a deletion if `--deleted` is missing, and then to objects of that deletion. */

import { kubernetes } from '@etcd-agent/etcd';
import type { AgentMethods, RpcResult } from '@etcd-agent/protocol';
import { type Warning, warning } from '../../../base/advice/warning.js';
import { Failure } from '../../../base/failure.js';
import type { RevisionRange } from '../keys/restore-request.js';
import { formatRoots, listDeletionsAdvice, type UndoOptions, undoObjectsCommand } from './find-deletion.js';

export interface DeletedMember {
  /** The name of its root. */
  readonly root: string;
  readonly name: string;
  readonly isUnrelated: boolean;
  readonly object: kubernetes.SourceObject;
}

export interface ChosenDeletion {
  readonly deleted: RevisionRange;
  readonly only: readonly string[];
  readonly warnings: readonly Warning[];
}

type Range = { readonly first: number; readonly last: number };

/** Chooses a range that selects the latest deletion of every name, so that a repeated command can name it. */
export function chooseLatestDeletion(
  options: UndoOptions,
  { results, historyAfter }: RpcResult<AgentMethods, 'history.findDeleted'>,
): ChosenDeletion {
  const found = options.only.map((typed, at) => {
    const { matches, similar } = results[at]!;
    const [match] = unambiguous(matches, typed, options);
    if (match === undefined) throw notFoundFailure(typed, similar, historyAfter, options);
    return match;
  });
  const first = Math.min(...found.map((each) => each.first));
  const last = Math.max(...found.map((each) => each.last));
  const commandFor = (name: string, range: Range): string =>
    undoObjectsCommand({ ...options, deleted: revisionRangeOf(range), only: [name] });
  // A wider range could include an earlier deletion of an object in a namespace or CRD, which would hide the later one.
  const needsOwnRange = found.some(
    ({ name, isGroupable, previous }) =>
      !isGroupable || /^(namespace|crd)\//.test(name) || (previous?.last ?? 0) >= first,
  );
  if (needsOwnRange && found.some((each) => each.first !== first))
    throw new Failure({
      exit: 'usage',
      what: 'these objects were deleted separately, and need a command each',
      next: found.map((each) => commandFor(each.name, each)).join('\n'),
    });
  return {
    deleted: revisionRangeOf({ first, last }),
    only: found.map(({ name }) => name),
    warnings: found.flatMap(({ name, previous }) =>
      previous
        ? warning(
            'harmless',
            `${name} was also deleted earlier; to undo that instead: ${commandFor(name, previous)}`,
          )
        : [],
    ),
  };
}

/** Selects the named objects with their dependents or, without names, all but the unrelated turnover. */
export function selectMembers(members: readonly DeletedMember[], options: UndoOptions): Set<DeletedMember> {
  if (options.only.length === 0) return new Set(members.filter(({ isUnrelated }) => !isUnrelated));
  const selected = new Set(namedMembers(members, options));
  // A printed undo names a release's objects itself, and the operator may have removed some.
  const itemized = new Set([...selected].map(({ object }) => object.content?.helmRelease));
  const dependents = kubernetes.indexBy(members, ({ root, object: { content, relation } }) => {
    const release = relation === 'root' ? content?.helmRelease : undefined;
    const owners = relation === 'root' ? [] : (content?.owners ?? []);
    const releases = release && !itemized.has(release) ? [kubernetes.helmReleaseName(release)] : [];
    return [root, ...owners.map(({ uid }) => uid), ...releases];
  });
  for (const { name, object } of selected)
    for (const id of [name, object.content?.uid ?? name])
      for (const dependent of dependents.get(id) ?? []) selected.add(dependent);
  return selected;
}

function namedMembers(members: readonly DeletedMember[], options: UndoOptions): DeletedMember[] {
  const requested = new Set(options.only.map(kubernetes.normalizeObjectName));
  const bySpelling = kubernetes.indexBy(members, ({ name, object }) =>
    [name, ...kubernetes.spellingsOf(object, kubernetes.formatObjectKind(object))].filter((each) =>
      requested.has(each),
    ),
  );
  return options.only.flatMap((typed) => {
    const named = bySpelling.get(kubernetes.normalizeObjectName(typed));
    if (named !== undefined) return unambiguous(named, typed, options);
    throw new Failure({
      exit: 'usage',
      what: `${typed} is not part of this deletion`,
      cause: `--only expects KIND/[NAMESPACE/]NAME or a key, and no owned Pod; the roots are ${formatRoots([...new Set(members.map(({ root }) => root))])}`,
      next: `${undoObjectsCommand({ ...options, only: [] })} --dry-run   # lists all roots`,
    });
  });
}

/** A printed name means only that object, even if another API group has the same kind. */
function unambiguous<Match extends { readonly name: string }>(
  matches: readonly Match[],
  typed: string,
  options: UndoOptions,
): readonly Match[] {
  const byName = Map.groupBy(matches, ({ name }) => name);
  const exact = byName.get(kubernetes.normalizeObjectName(typed));
  if (exact !== undefined || byName.size <= 1) return exact ?? matches;
  throw new Failure({
    exit: 'usage',
    what: `${typed} matches deleted objects of several API groups`,
    next: [...byName.keys()].map((name) => correctedCommand(options, typed, name)).join('\n'),
  });
}

function notFoundFailure(
  typed: string,
  similar: readonly string[],
  historyAfter: number | null,
  options: UndoOptions,
): Failure {
  const isCut = historyAfter !== null;
  return new Failure({
    exit: 'failed',
    what: `found no deletion of ${typed}`,
    where: [
      isCut
        ? `the available history begins after revision ${historyAfter}`
        : 'the whole history was searched',
    ],
    cause: `the kind, namespace or name is wrong, it was not deleted, ${isCut ? 'the deletion is older or precedes a restore, ' : ''}or it is encrypted and still terminating`,
    next: [
      ...similar.map((name) => correctedCommand(options, typed, name)),
      listDeletionsAdvice(options.root),
    ].join('\n'),
  });
}

function correctedCommand(options: UndoOptions, typed: string, name: string): string {
  const only = options.only.map((each) => (each === typed ? name : each));
  return `${undoObjectsCommand({ ...options, only })} --dry-run`;
}

function revisionRangeOf({ first, last }: Range): RevisionRange {
  return { revision: String(first), lastRevision: String(last) };
}
