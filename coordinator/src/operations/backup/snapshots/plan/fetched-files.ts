/**
 * Names the files that `snapshot fetch` writes, and selects those to prune. The name is the only proof of ownership.
 * It includes part of the bootstrap ID, because two clusters can have the same name, and because `snapshot save` may
 * write to the same directory.
 */
import type { StoredSnapshot } from '@etcd-agent/protocol';

/** The number of copies that a directory keeps at least, unless `--keep` has asked for fewer. */
export const fetchedKeepDefault = 8;

const tagOf = (incarnationId: string) => `.fetched-${incarnationId.slice(0, 8)}.snapshot.db`;

export function fetchedFileName({ name }: Pick<StoredSnapshot, 'name'>, incarnationId: string): string {
  return name.replace(/\.snapshot\.db$/, tagOf(incarnationId));
}

/** Each run writes to its own partial file, because runs on one or several hosts can overlap. */
export function partialDownloadName(fetched: string, runId: string): string {
  return `${fetched}.${runId}.part`;
}

/** Returns the partial files of this cluster's running and interrupted downloads. */
export function partialDownloadFiles(names: readonly string[], incarnationId: string): string[] {
  return names.filter((name) => name.includes(`${tagOf(incarnationId)}.`) && name.endsWith('.part'));
}

/** The hidden file that has the last `--keep` for the copies like `fetched`. */
export function keepRecordName(fetched: string): string {
  return `.${fetched.replace(/-\d{8}T\d{6}Z-rev\d+(\.fetched-\w+)\.snapshot\.db$/, '$1')}.keep`;
}

/** Returns the records of every cluster with this name. A restore changes the ID, so they include its predecessors. */
export function keepRecordsOfName(names: readonly string[], fetched: string): string[] {
  const withoutId = (name: string) => name.replace(/\.fetched-\w+\.keep$/, '.keep');
  return names.filter((name) => withoutId(name) === withoutId(keepRecordName(fetched)));
}

/**
 * Returns this cluster's files to delete, oldest first, so that `verified` and `keep - 1` older files remain. Files
 * that are not older than `verified` are always kept.
 */
export function fetchedFilesToPrune(
  names: readonly string[],
  incarnationId: string,
  verified: string,
  keep: number,
): string[] {
  const older = names
    .filter((name) => name.endsWith(tagOf(incarnationId)))
    .filter((name) => name.replace(suffix, '') === verified.replace(suffix, ''))
    .filter((name) => timeOf(name) < timeOf(verified))
    .sort();
  return older.slice(0, Math.max(0, older.length - (keep - 1)));
}

/** Returns the names of the clusters whose copies are among the files. */
export function fetchedClusters(names: readonly string[]): string[] {
  return [...new Set(names.filter((name) => suffix.test(name)).map((name) => name.replace(suffix, '')))];
}

const suffix = /-(\d{8}T\d{6}Z)-rev\d+\.fetched-\w+\.snapshot\.db$/;
const timeOf = (name: string) => suffix.exec(name)?.[1] ?? '';
