/** The arguments of `data restore`. */
import { resolve } from 'node:path';
import { restoreCommand } from '../../../base/advice/refusals.js';
import { shellWord } from '../../../base/advice/shell-word.js';
import type { ResolvedUntil } from '../../backup/history/point-in-time.js';

interface FromSnapshot {
  /** The value of `--from` that selects this snapshot. */
  readonly file: string;
  /** The file to read, which is temporary if the snapshot was downloaded or decrypted. */
  readonly path: string;
  /** The file with the state after `deleted`, if that is not `path`. */
  readonly afterPath?: string;
  readonly recoveryFile: string | undefined;
  readonly credentialsFile: string | undefined;
}

type SourceName = FromSnapshot | { readonly revision: string };

/** Both ends are included. */
export interface RevisionRange {
  readonly revision: string;
  readonly lastRevision: string;
}

export interface KeyRestoreRequest extends KeySource {
  /** Escaped as in the output of `data list`. Empty for `--all`. */
  readonly prefix: string;
  readonly overwrite: boolean;
}

export interface KeySource {
  readonly source: SourceName;
  /** If set, a snapshot is the base from which the log was replayed. */
  readonly until?: ResolvedUntil;
  /** Selects only the keys that existed before these revisions, and not after them. */
  readonly deleted?: RevisionRange;
}

export function fullRestoreCommand(request: KeyRestoreRequest): string {
  return `${restoreCommand(request.prefix)} ${sourceOptions(request)}${request.overwrite ? ' --overwrite' : ''}`;
}

export function revisionsText<T extends string | number>({
  revision,
  lastRevision,
}: Record<keyof RevisionRange, T>): string {
  return revision === lastRevision ? String(revision) : `${revision}-${lastRevision}`;
}

export function sourceOptions({ source, until, deleted }: KeySource): string {
  const point = deleted ? `--deleted ${revisionsText(deleted)}` : until && `--until ${until.revision}`;
  if ('revision' in source) return point ?? `--revision ${source.revision}`;
  return point === undefined ? snapshotOptions(source) : `${snapshotOptions(source)} ${point}`;
}

function snapshotOptions({ file, recoveryFile, credentialsFile }: FromSnapshot): string {
  return [
    `--from ${shellWord(file)}`,
    ...(recoveryFile ? [`--recovery-file ${shellWord(resolve(recoveryFile))}`] : []),
    ...(credentialsFile ? [`--credentials-file ${shellWord(resolve(credentialsFile))}`] : []),
  ].join(' ');
}

export function underText(prefix: string): string {
  return prefix === '' ? '' : ` under ${prefix}`;
}

export function sourceText({ source, until, deleted }: KeySource): string {
  if (deleted !== undefined) return `revision ${Number(deleted.revision) - 1}`;
  if (until !== undefined) return `revision ${until.revision}`;
  return 'file' in source ? source.file : `revision ${source.revision}`;
}
