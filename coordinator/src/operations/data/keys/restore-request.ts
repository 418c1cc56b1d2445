/** The arguments of `data restore`. */
import { resolve } from 'node:path';
import { dataRestoreCommand } from '../../../base/advice/refusals.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import type { ResolvedPointInTime } from '../../backup/history/point-in-time.js';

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

export interface KeyRestoreRequest extends KeyRestoreSource {
  /** Escaped as in the output of `data list`. Empty for `--all`. */
  readonly prefix: string;
  /** If true, `prefix` is a whole key, and selects no longer ones. */
  readonly exact?: boolean;
  readonly overwrite: boolean;
  readonly withSiblings?: boolean;
  readonly force?: boolean;
  /** A dry run only warns of a running API server, so that it can be used before that is stopped. */
  readonly dryRun?: boolean;
}

export interface KeyRestoreSource {
  readonly source: SourceName;
  /** If set, a snapshot is the base from which the log was replayed. */
  readonly until?: ResolvedPointInTime;
  /** Selects only the keys that existed before these revisions, and not after them. */
  readonly deleted?: RevisionRange;
}

export function fullRestoreCommand(request: KeyRestoreRequest): string {
  return [
    dataRestoreCommand(request.prefix, request.exact),
    formatRestoreSourceFlags(request),
    ...(request.overwrite ? ['--overwrite'] : []),
    ...(request.withSiblings ? ['--with-siblings'] : []),
    ...(request.force ? ['--force'] : []),
  ].join(' ');
}

export function formatRevisionRange<T extends string | number>({
  revision,
  lastRevision,
}: Record<keyof RevisionRange, T>): string {
  return revision === lastRevision ? String(revision) : `${revision}-${lastRevision}`;
}

export function formatRestoreSourceFlags({ source, until, deleted }: KeyRestoreSource): string {
  const point = deleted ? `--deleted ${formatRevisionRange(deleted)}` : until && `--until ${until.revision}`;
  if ('revision' in source) return point ?? `--revision ${source.revision}`;
  return point === undefined ? snapshotOptions(source) : `${snapshotOptions(source)} ${point}`;
}

function snapshotOptions({ file, recoveryFile, credentialsFile }: FromSnapshot): string {
  return [
    `--from ${shellQuote(file)}`,
    ...(recoveryFile ? [`--recovery-file ${shellQuote(resolve(recoveryFile))}`] : []),
    ...(credentialsFile ? [`--credentials-file ${shellQuote(resolve(credentialsFile))}`] : []),
  ].join(' ');
}

export function selectedKeysText({ prefix, exact }: KeyRestoreRequest): string {
  if (exact) return ` named ${prefix}`;
  return prefix === '' ? '' : ` under ${prefix}`;
}

export function describeRestoreSource({ source, until, deleted }: KeyRestoreSource): string {
  if (deleted !== undefined) return `revision ${Number(deleted.revision) - 1}`;
  if (until !== undefined) return `revision ${until.revision}`;
  return 'file' in source ? source.file : `revision ${source.revision}`;
}
