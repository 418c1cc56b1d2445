/** `coordinator data log PREFIX`. */

import { kubernetes } from '@etcd-agent/etcd';
import { dataRestoreCommand } from '../../../base/advice/refusals.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import {
  coordinator,
  pinRerunOption,
  rerunCommand,
  rerunCommandWithArgument,
  rerunCommandWithOption,
} from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { localTimeText } from '../../../base/point-in-time.js';
import type { CommandView } from '../../../base/view.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import {
  type KeyHistoryReport,
  type KeyHistoryRequest,
  readKeyHistory,
} from '../../../operations/data/history/read-log.js';
import type { ListedKeyChange } from '../../../operations/data/history/search-history.js';
import { formatRevisionRange } from '../../../operations/data/keys/restore-request.js';
import {
  escapedKey,
  formatRoots,
  restoreObjectsCommand,
  undoObjectsCommand,
} from '../../../operations/data/objects/find-deletion.js';
import type { CliOptions } from '../../definitions/index.js';
import { renderTable } from '../../output/table.js';

const undoCommandsMax = 3;
const objectUndoCommandsMax = 10;
const shownValueChars = 100;
const dayMs = 86_400_000;

export async function dataLogHandler(
  context: CommandContext,
  request: CliOptions<'data log'>,
): Promise<CommandView> {
  if (isEmptyPeriod(request))
    throw new Failure({
      exit: 'usage',
      what: '--since must be a time or a revision before --until',
      next: `${coordinator()} data log PREFIX --since 2h --until 1h`,
    });
  const cluster = await openCluster(context.stateDir);
  const log = await readKeyHistory(context, cluster, request);
  const { node, changes, more, historyAfter, warnings, earlierDeletions = [] } = log;
  const shown = [...earlierDeletions, ...changes];
  return {
    document: {
      kind: 'DataLog',
      prefix: request.prefix,
      node,
      changes: changes.map(changeDocument),
      earlierDeletions: earlierDeletions.map(changeDocument),
      more,
      historyAfter: historyAfter && { ...historyAfter, revision: String(historyAfter.revision) },
    },
    table: changes.length === 0 ? 'no changes found' : changeTable(shown, request.values),
    notes: [
      ...warnings.map((text) => warning('unknown', text)),
      ...(shown.some(({ abandoned }) => abandoned)
        ? ['abandoned rows precede a restore or recovery; their changes remain if the restored data has them']
        : []),
      ...missingTimeNotes(log, request),
      ...earlierDeletionNotes(log),
      ...olderNotes(log, cluster.topology.snapshots?.continuous === true),
      ...(log.omitsRoutine
        ? ['Kubernetes events, Lease renewals and routine deletions are listed only under their own prefix']
        : []),
      ...unsearchedNotes(log),
      ...(shown.length === 0 ? nodePrefixNotes(request.prefix) : []),
      ...missingUndoNotes(shown),
      ...undoByNameNotes(log, shown),
      ...undoNotes(shown),
    ],
  };
}

function changeDocument(change: ListedKeyChange): object {
  const { objects } = change;
  return {
    ...change,
    revision: String(change.revision),
    lastRevision: String(change.lastRevision),
    cascade: change.cascade?.target,
    objects: objects && {
      names: objects.names,
      roots: objects.roots,
      terminating: objects.isTerminating,
      routine: objects.isRoutine,
    },
    undo: undoCommand(change),
  };
}

function earlierDeletionNotes({
  changes,
  earlierDeletions,
  more,
  hasOlderArchive,
}: KeyHistoryReport): string[] {
  if (earlierDeletions === undefined || !more) return [];
  return [
    ...(earlierDeletions.length > 0
      ? [`before revision ${changes[0]?.revision}, only the newest Kubernetes deletions are listed`]
      : []),
    ...(hasOlderArchive
      ? [`to search the archive for older deletions: ${rerunCommandWithOption('--since', '1d')}`]
      : []),
  ];
}

function isEmptyPeriod({ since, until }: KeyHistoryRequest): boolean {
  if (since?.kind === 'time' && until?.kind === 'time') return since.atMs > until.atMs;
  if (since?.kind === 'revision' && until?.kind === 'revision') return since.revision > until.revision;
  return since?.kind === 'end';
}

function changeTable(changes: readonly ListedKeyChange[], hasValues: boolean): string {
  const hasHistories = changes.some(({ abandoned }) => abandoned);
  const head = [
    'TIME',
    'REVISION',
    ...(hasHistories ? ['HISTORY'] : []),
    'OPERATION',
    'USER',
    'KEY',
    ...(hasValues ? ['VALUE'] : []),
  ];
  const rows = changes.map(({ value = '', ...change }) => [
    change.at === null ? '' : localTimeText(change.at),
    formatRevisionRange(change),
    ...(hasHistories ? [change.abandoned ? 'abandoned' : 'current'] : []),
    change.operation,
    change.user ?? '',
    keysText(change),
    ...(hasValues ? [value.length > shownValueChars ? `${value.slice(0, shownValueChars)}…` : value] : []),
  ]);
  return renderTable(head, rows);
}

function keysText({ operation, key, keys, leased, cascade, objects }: ListedKeyChange): string {
  const count = `${keys} object${keys === 1 ? '' : 's'}`;
  if (objects !== undefined)
    return `${formatRoots(objects.names, objects.roots)} (${count}${objects.isTerminating ? ', terminating' : ''})`;
  if (cascade !== undefined) return `${key} (${count})`;
  const showsLeases = operation === 'delete' && leased > 0;
  if (keys === 1) return showsLeases ? `${key} (leased)` : key;
  return `${key}* (${keys} keys${showsLeases ? `, ${leased} leased` : ''})`;
}

export function undoCommand({ undo, ...change }: Omit<ListedKeyChange, 'at' | 'abandoned'>): string | null {
  if (undo.kind === 'none') return null;
  const from = undo.from === undefined ? '' : `--from ${shellQuote(undo.from)} `;
  if (change.objects !== undefined) {
    const { registry, lastRootRevision, names, roots } = change.objects;
    const deleted = { revision: String(change.revision), lastRevision: String(lastRootRevision) };
    const options = { root: registry, from: undo.from, deleted, only: [] };
    // No root may return unseen. A range can include other rows, so the command names its roots, or only lists them.
    if (names.length < roots) return `${undoObjectsCommand(options)} --dry-run`;
    return undoObjectsCommand(change.revision === lastRootRevision ? options : { ...options, only: names });
  }
  if (change.cascade !== undefined) {
    const point = from === '' ? `--deleted ${change.revision}` : `${from}--until ${change.revision - 1}`;
    return `${restoreObjectsCommand(change.cascade.target)} ${point}`;
  }
  return `${dataRestoreCommand(change.key)} ${from}--deleted ${formatRevisionRange(change)}`;
}

function undoByNameNotes(log: KeyHistoryReport, shown: readonly ListedKeyChange[]): string[] {
  const omitsUndo = shown.filter(({ undo }) => undo.kind === 'restore').length > objectUndoCommandsMax;
  if (log.earlierDeletions === undefined || !(log.more || log.hasOlderArchive || omitsUndo)) return [];
  const root = shown.findLast(({ objects }) => objects)?.objects?.registry ?? '/registry/';
  const from = shown.every(({ abandoned }) => abandoned) ? log.snapshot : undefined;
  const command = undoObjectsCommand({ root, from, deleted: undefined, only: [] });
  return [`to restore any deleted object by name: ${command} --only KIND/[NAMESPACE/]NAME`];
}

/** Prefers the current history, then Kubernetes deletions, then the largest deletes, and among equals the newest. */
function undoNotes(changes: readonly ListedKeyChange[]): string[] {
  const rankOf = ({ cascade, objects, keys }: ListedKeyChange): number =>
    cascade || objects?.isRoutine === false ? Number.MAX_SAFE_INTEGER : keys;
  const deletes = changes
    .flatMap((change) => (change.undo.kind === 'restore' ? [{ ...change, keys: change.undo.keys }] : []))
    .sort((a, b) => Number(b.abandoned) - Number(a.abandoned) || rankOf(a) - rankOf(b));
  const notes = deletes
    .slice(changes.some(({ objects }) => objects) ? -objectUndoCommandsMax : -undoCommandsMax)
    .map(
      (change) =>
        `to undo the delete of ${subjectText(change)} at revision ${change.revision}${repetitionText(change, changes)}: ${undoCommand(change)}`,
    );
  if (deletes.length === notes.length) return notes;
  return [
    `each command undoes one row; -o json has the commands for all ${deletes.length} deletes`,
    ...notes,
  ];
}

/** An undo keeps existing objects, so the older one would win if both were pasted. */
export function repetitionText(
  { revision, objects }: ListedKeyChange,
  changes: readonly ListedKeyChange[],
): string {
  const names = new Set(objects?.names);
  for (const later of changes.filter((each) => each.revision > revision).reverse()) {
    const repeated = later.objects?.names.find((name) => names.has(name));
    if (repeated !== undefined)
      return ` (an older state; ${names.size === 1 ? 'it' : repeated} was deleted again at ${later.revision})`;
  }
  return '';
}

function subjectText({ keys, cascade, objects }: ListedKeyChange): string {
  if (objects !== undefined) return formatRoots(objects.names, objects.roots);
  if (cascade !== undefined) return `${cascade.target.kind} ${escapedKey(cascade.target.name)}`;
  return `${keys} key${keys === 1 ? '' : 's'}`;
}

function missingTimeNotes({ changes }: KeyHistoryReport, { since, until }: KeyHistoryRequest): string[] {
  if (changes.every(({ at }) => at !== null)) return [];
  const hasPeriod = since?.kind === 'time' || until?.kind === 'time';
  return [
    `changes without a time were made while the agent was not monitoring etcd${hasPeriod ? ', and may be outside the period' : ''}`,
  ];
}

function missingUndoNotes(changes: readonly ListedKeyChange[]): string[] {
  const notes = {
    notDeleted: [],
    leased: [
      'leased keys have no undo, because they would never expire; their owners must create them again',
    ],
    outsideWindow: [`deletes outside the recovery window have no undo; see ${coordinator()} snapshot list`],
  };
  return [...new Set(changes.flatMap(({ undo }) => (undo.kind === 'none' ? notes[undo.reason] : [])))];
}

function olderNotes(
  { node, changes, more, historyAfter, hasOlderArchive, snapshot }: KeyHistoryReport,
  isArchived: boolean,
): string[] {
  if (more) {
    // One transaction can change several keys, so the next page repeats the oldest revision unless that fills this page.
    const oldest = changes[0]!;
    const until =
      oldest.lastRevision === changes.at(-1)!.lastRevision ? oldest.revision - 1 : oldest.lastRevision;
    if (snapshot !== undefined) pinRerunOption('--from', snapshot);
    const isCut = changes.length > 1 && until < oldest.revision;
    return [
      ...(isCut ? [`revision ${oldest.revision} may have more changes; a higher --limit lists them`] : []),
      `for older changes: ${rerunCommandWithOption('--until', String(until))}`,
    ];
  }
  if (historyAfter === null) return [];
  const { revision, at } = historyAfter;
  const point = `revision ${revision}${at === null ? '' : ` (${localTimeText(at)})`}`;
  if (hasOlderArchive) {
    const days = 1 + (at === null ? 0 : Math.round((Date.now() - Date.parse(at)) / dayMs));
    return [
      `the changes up to ${point} are not listed; to search more of the archive: ${rerunCommand('--since', `${days}d`)}`,
    ];
  }
  if (!isArchived)
    return [`etcd has compacted the changes up to ${point}; snapshots.continuous keeps a longer history`];
  return [
    `the changes up to ${point} are not listed, because they precede a restore, a gap or the oldest snapshot on ${node}; see ${coordinator()} snapshot list`,
  ];
}

function unsearchedNotes({ unsearched }: KeyHistoryReport): string[] {
  if (unsearched === undefined) return [];
  const { where, name, until } = unsearched;
  return [
    `to search the history before a restore, up to ${localTimeText(until.at)}: ${rerunCommandWithOption('--from', `${where}:${name}`)}`,
  ];
}

function nodePrefixNotes(prefix: string): string[] {
  const stored = kubernetes.storedNodePrefix(prefix);
  if (stored === undefined) return [];
  return [`Kubernetes stores Nodes under minions: ${rerunCommandWithArgument(prefix, stored)}`];
}
