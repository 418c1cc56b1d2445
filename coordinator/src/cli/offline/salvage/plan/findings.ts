/** What the inputs of a salvage contain, and which of them belong to one cluster. */

import { compareVersions, type EtcdVersion, parseEtcdVersion, type salvage } from '@etcd-agent/etcd';
import { Failure } from '../../../../base/failure.js';

/** The `name` of a source is its path, and its `owner` is the directory that the operator named. */
export interface FoundWal extends salvage.SurveyedWal, salvage.SourceName {
  /** The member that wrote it, if a header is readable. */
  readonly memberId: string | undefined;
}

export interface FoundDatabase extends salvage.SurveyedDatabase, salvage.SourceName {
  /** The file to read, which is a copy if the original has bad sectors. */
  readonly file: string;
  readonly bytes: number;
  readonly unreadableBytes: number;
  /** Empty if they are unreadable. */
  readonly memberIds: readonly string[];
  /** The last applied entry, even if the file is damaged, or 0. */
  readonly appliedIndex: number;
  /** Set if it is readable, and no write of the v3 API has reached it. */
  readonly isEmpty?: boolean;
  /** Set if `etcdctl backup` wrote it. */
  readonly backupKind?: 'v2Only' | 'renumbered' | undefined;
}

export interface Findings {
  readonly directories: readonly {
    readonly path: string;
    readonly snapIndex: number;
    readonly isEmpty: boolean;
  }[];
  readonly wals: readonly FoundWal[];
  readonly databases: readonly FoundDatabase[];
  /** The file of `--base`. */
  readonly snapshot: FoundDatabase | undefined;
  /** The keys of the v2 API, which no result can have. */
  readonly v2Keys?: readonly string[];
}

/** Throws Failure if the directories are from different clusters. */
export function sourcesOf(findings: Findings): salvage.SalvageSources {
  refuseMixedClusters(findings);
  const { directories, wals, databases } = findings;
  const proven = databases.filter((each) => isOfCluster(each, findings));
  const unproven = allDatabases(findings).filter((each) => !proven.includes(each));
  const foreignOwners = unproven.filter(({ memberIds }) => memberIds.length > 0).map(({ owner }) => owner);
  return {
    logs: wals.map(({ survey, owner, name }) => ({ ...survey, owner, name })),
    databases: proven,
    bases: unproven.flatMap(({ base, owner, name, warnings }) =>
      base === null ? [] : [{ ...base, owner, name, warnings, isOfHistory: false }],
    ),
    knownIndex: Math.max(
      0,
      ...proven.map(({ appliedIndex }) => appliedIndex),
      ...directories.filter(({ path }) => !foreignOwners.includes(path)).map(({ snapIndex }) => snapIndex),
    ),
  };
}

/**
 * `etcdctl backup` removes entries from the WAL and renumbers the others, so its database can seem to be ahead of an
 * intact log. The replay then begins at the entry that wrote the newest record, as for any member's database.
 */
export function alignedWithLog(database: FoundDatabase, wals: readonly FoundWal[]): FoundDatabase {
  const { base, backupKind, owner } = database;
  const survey = wals.find((wal) => wal.owner === owner)?.survey;
  const last = survey?.damage.length === 0 ? survey.runs.at(-1)?.last : undefined;
  if (backupKind !== 'renumbered' || base === null || last === undefined || base.index <= last)
    return database;
  return { ...database, base: { ...base, index: last }, appliedIndex: last };
}

export function allDatabases({ databases, snapshot }: Findings): readonly FoundDatabase[] {
  return snapshot === undefined ? databases : [...databases, snapshot];
}

/** A database has no cluster ID, so it must be next to one of the WALs, or list the member that wrote one. */
export function isOfCluster({ owner, memberIds }: FoundDatabase, { wals, databases }: Findings): boolean {
  const readable = wals.filter(({ survey }) => survey.runs.length > 0);
  // Without a log, `refuseMixedClusters` has compared the databases with each other.
  if (readable.length === 0)
    return (
      memberIds.length > 0 || databases.every((each) => each.owner === owner || each.memberIds.length === 0)
    );
  return readable.some((wal) => wal.owner === owner || memberIds.some((id) => id === wal.memberId));
}

/** Only the WAL next to a database shows which member wrote it. */
export function areIndependent(left: FoundDatabase, right: FoundDatabase, { wals }: Findings): boolean {
  const [ours, theirs] = [left, right].map(({ owner }) => wals.find((wal) => wal.owner === owner)?.memberId);
  return ours !== undefined && theirs !== undefined && ours !== theirs;
}

/** Returns the newest cluster version in the inputs. A cluster has version 3.0 until its members agree on one. */
export function dataVersion(findings: Findings): EtcdVersion | undefined {
  return allDatabases(findings)
    .flatMap(({ clusterVersion }) => parseEtcdVersion(clusterVersion ?? '') ?? [])
    .filter(({ major, minor }) => major === 3 && minor > 0)
    .sort(compareVersions)
    .at(-1);
}

function refuseMixedClusters({ wals, databases }: Findings): void {
  const identified = wals.filter(({ survey }) => survey.clusterIds.length > 0);
  if (new Set(identified.flatMap(({ survey }) => survey.clusterIds)).size > 1)
    throw mixedClusters(
      identified.map(({ name, survey }) => `${name}: cluster ${survey.clusterIds.join(' and ')}`),
    );
  const listing = databases.filter(({ memberIds }) => memberIds.length > 0);
  for (const database of listing.filter(({ owner }) => identified.every((wal) => wal.owner !== owner))) {
    const others = listing.filter(({ owner }) => owner !== database.owner);
    const stranger = others.find(({ memberIds }) => !memberIds.some((id) => database.memberIds.includes(id)));
    if (stranger !== undefined)
      throw mixedClusters(
        [stranger, database].map(({ name, memberIds }) => `${name}: members ${memberIds.join(', ')}`),
      );
  }
}

/** Members of one cluster can differ too, if etcd ran on a damaged file, but only their WALs can show that. */
export function refuseForeignRecords(
  database: FoundDatabase,
  contradicting: readonly string[],
  { databases, wals }: Findings,
): void {
  const hasWal = ({ owner }: FoundDatabase): boolean => wals.some((wal) => wal.owner === owner);
  const stranger = databases.find(
    (other) => contradicting.includes(other.name) && !(hasWal(database) && hasWal(other)),
  );
  if (stranger !== undefined)
    throw mixedClusters([
      `${database.name} and ${stranger.name} have different records at the same revisions`,
    ]);
}

function mixedClusters(where: readonly string[]): Failure {
  return new Failure({
    exit: 'refused',
    what: 'the directories are from different clusters',
    where,
    cause: 'a directory belongs to another etcd, or is from before a restore',
    next: 'pass only the directories of one cluster to --data-dir',
  });
}
