/**
 * The inputs and the plan of a salvage. etcd's state is a *base*, which is a database at some raft index, plus the *log*
 * after that index. Both can come from different members. All types are plain JSON, and contain no key or value.
 */

import type { IndexRange } from '../history/segment-names.js';

export interface LogPosition {
  readonly index: number;
  readonly term: number;
}

/** Consecutive entries that were all in one member's log at the same time. */
export interface LogRun extends IndexRange {
  /** The entries up to this index are known to be committed. It is between `after` and `last`. */
  readonly committed: number;
  /** The last entry of each term, in order. An archive has no terms, and only committed entries. */
  readonly terms: readonly LogPosition[];
  /** The `entryChecksum` of a WAL's first uncommitted entries, or of an archive's last entry. */
  readonly checksums: readonly { readonly index: number; readonly crc: number }[];
}

export interface LogDamage {
  readonly file: string;
  readonly offset: number;
  /** The length of the unreadable part, or 0 if something is missing before the offset. */
  readonly bytes: number;
}

export interface LogSurvey {
  readonly kind: 'wal' | 'archive';
  /** The clusters that the readable file headers name. */
  readonly clusterIds: readonly string[];
  readonly runs: readonly LogRun[];
  readonly damage: readonly LogDamage[];
  /** The highest index that is known to have existed, whether or not it is readable. */
  readonly knownIndex: number;
  /** Whether unreadable bytes, which may have held more entries, follow the last readable record. */
  readonly hasDamagedEnd: boolean;
  /** Whether the log shows a bootstrap with an empty database. The log of a restored cluster starts at index 1 too. */
  readonly startsEmpty: boolean;
  /** The index from which `--force-new-cluster` last dropped entries. The member may have applied them. */
  readonly droppedAt?: number | undefined;
}

/** Identifies a record without its value, which may be damaged. Every database of the same history has the same one. */
export interface RecordFingerprint {
  readonly revision: number;
  /** The record's position within its revision. */
  readonly sub: number;
  readonly digest: string;
}

/** Shows only that the revision existed, as a deletion does. */
export function revisionFingerprint(revision: number): RecordFingerprint {
  return { revision, sub: 0, digest: '' };
}

export function identifiesRecord({ digest }: RecordFingerprint): boolean {
  return digest !== '';
}

/** In order of preference. Only a snapshot and an empty database are protected against changed values. */
export const baseKinds = ['snapshot', 'empty', 'database', 'previousTransaction', 'repaired'] as const;

/** The base has the effect of every entry up to `index`. Its `term` is 0 if unknown, as it is before etcd 3.5. */
export interface BaseState extends LogPosition {
  readonly kind: (typeof baseKinds)[number];
  readonly revision: number;
}

export interface DatabaseSurvey {
  /** Null if the last transaction is sound. */
  readonly damage: string | null;
  /** Signs that the base lacks records. */
  readonly warnings: readonly string[];
  /** The last transaction if it is sound, or else the previous one if that is. */
  readonly base: BaseState | null;
  /** The remaining fields are read from a damaged file too, if possible. */
  readonly newest: RecordFingerprint | null;
  readonly clusterVersion: string | null;
}

/** A node or a data directory, and a path or snapshot name there. */
export interface SourceName {
  readonly owner: string;
  readonly name: string;
}

export interface SalvageBase extends BaseState, SourceName {
  /** False for a snapshot that is not recorded as part of this history. It must then match the log. */
  readonly isOfHistory: boolean;
  /** Doubts about its completeness, with which the result is incomplete. */
  readonly warnings: readonly string[];
}

export interface SalvageSources {
  /** The logs of one cluster. */
  readonly logs: readonly (LogSurvey & SourceName)[];
  readonly databases: readonly (DatabaseSurvey & SourceName)[];
  /** Snapshots that have passed their checksum and `checkDatabase`, and repaired trees. */
  readonly bases: readonly SalvageBase[];
  /** The highest index that any other evidence shows, such as an agent's records or the name of a `.snap` file. */
  readonly knownIndex: number;
}

/** The entries to read from one log. In a WAL, `term` is that of the last entry, which identifies all of them. */
export interface LogPiece extends IndexRange, SourceName {
  readonly kind: LogSurvey['kind'];
  readonly term: number;
}

export interface LostRange {
  readonly unit: 'entries' | 'revisions';
  readonly first: number;
  /** Null if the end is unknown. Such a range may be empty. */
  readonly last: number | null;
}

export interface SalvagePlan {
  readonly base: SalvageBase;
  /** In log order. They begin before the base and overlap, so that each joint can be verified. */
  readonly pieces: readonly LogPiece[];
  /** The last entry in the result. */
  readonly lastIndex: number;
  /** The number of applied entries that are not known to be committed. */
  readonly uncommitted: number;
  readonly lost: readonly LostRange[];
  /** The newest record of each other database, which the result must not contradict. */
  readonly witnesses: readonly (RecordFingerprint & SourceName)[];
}
