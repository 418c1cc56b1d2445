/**
 * Known fatal etcd messages and what each implies for the member's data. Unlisted messages trigger no action. Most
 * patterns were captured from real servers (see testdata); the rest come from the etcd source. Order matters: host
 * problems are matched first, because a full or unreadable disk can produce errors that look like corruption.
 *
 * This module does not extract fatal lines from the log (see log-lines.ts) or decide which action to take.
 */

import type { EtcdMinor } from '../versions/versions.js';

/** Kinds of data corruption that keep a member from starting. */
const corruptions = [
  // A WAL record is corrupt.
  'walCrc',
  // The WAL is empty or lacks entries that the snapshot requires.
  'walMissing',
  // The database file for a raft snapshot is missing.
  'snap',
  // The database file is invalid or its pages are inconsistent.
  'bolt',
  // Reading the database caused a memory fault: the file is truncated or the disk is unreadable.
  'boltFault',
  // The raft log is missing entries that this member had previously stored.
  'tocommit',
] as const;
export type CorruptionCode = (typeof corruptions)[number];

/** Exit causes that do not indicate corruption. Discarding the data would not fix any of them. */
export type OtherExitCause =
  | 'ioError'
  | 'outOfMemory'
  | 'noSpace'
  | 'readOnly'
  | 'permission'
  | 'dataDirInUse'
  | 'portInUse'
  | 'addressNotHere'
  | 'tls'
  | 'flags'
  | 'joinMismatch'
  | 'alreadyBootstrapped'
  | 'peersUnreachable'
  | 'inconsistent'
  /** The database was written by an incompatible etcd version. */
  | 'otherVersion'
  /** The database lists too many learners, because etcd 3.5.1 to 3.5.19 did not persist promotions. */
  | 'tooManyLearners'
  /** The member was removed from the cluster. */
  | 'removed'
  /** etcd was stopped by a signal. */
  | 'stopped';

export type ExitCause = CorruptionCode | OtherExitCause;

interface ExitPattern {
  readonly code: ExitCause;
  readonly pattern: RegExp;
  /** Which log lines to search: the fatal messages, all lines of a run, or all lines of a run with a fatal message. */
  readonly where: 'last' | 'any' | 'anyIfFatal';
  /**
   * The etcd minor versions in which this message has been observed. Empty if the pattern was taken from the etcd
   * source code.
   */
  readonly seen: readonly EtcdMinor[];
}

const all = ['3.3', '3.4', '3.5'] as const;
const untilNow = [...all, '3.6', '3.7'] as const;

export const exitPatterns: readonly ExitPattern[] = [
  // Disk and host problems. I/O errors are matched even in warnings, because they may be the root cause of a later
  // fatal error.
  { code: 'ioError', pattern: /input\/output error/, where: 'any', seen: [] },
  { code: 'noSpace', pattern: /no space left on device|disk quota exceeded/, where: 'last', seen: all },
  { code: 'readOnly', pattern: /read-only file system/, where: 'last', seen: all },
  { code: 'permission', pattern: /permission denied|operation not permitted/, where: 'last', seen: all },
  // Assume that a failure to list the data directory is a permission problem, because etcd 3.3 does not log the cause.
  { code: 'permission', pattern: /error listing data dir: \S+$/, where: 'last', seen: ['3.3', '3.4'] },
  { code: 'dataDirInUse', pattern: /file already locked/, where: 'last', seen: [] },
  { code: 'portInUse', pattern: /bind: address already in use/, where: 'last', seen: all },
  { code: 'addressNotHere', pattern: /bind: cannot assign requested address/, where: 'last', seen: all },

  // Configuration errors.
  {
    code: 'tls',
    pattern: /\btls: |\bx509: |\.(pem|crt|cer|key): no such file|could not parse.* certificate|asn1: /i,
    where: 'last',
    seen: all,
  },
  {
    code: 'flags',
    pattern:
      /verify(ing)? flags|is shadowed by corresponding|flag provided but not defined|invalid value ".*" for |couldn't find local name|missing from --initial-advertise-peer-urls|error setting up initial cluster|failed to load config/i,
    where: 'last',
    seen: all,
  },
  {
    code: 'joinMismatch',
    pattern: /error validating peerURLs|member count is unequal|unmatched member while checking PeerURLs/,
    where: 'last',
    seen: all,
  },
  { code: 'alreadyBootstrapped', pattern: /has already been bootstrapped/, where: 'last', seen: all },
  { code: 'peersUnreachable', pattern: /cannot fetch cluster info from peer urls/, where: 'last', seen: all },
  // The next two errors can affect every member. Wiping and re-adding a member does not help, because the leader would
  // send it the same data that caused the error.
  { code: 'tooManyLearners', pattern: /too many learner members in cluster/, where: 'last', seen: [] },
  {
    code: 'otherVersion',
    pattern:
      /storage schema version|cannot create migration plan|disallowed v2 WAL|server version is lower than/,
    where: 'last',
    seen: [],
  },
  // This message shows that the members' data differs, but not which member has the correct data.
  { code: 'inconsistent', pattern: /found data inconsistency with peers/, where: 'last', seen: [] },

  // etcd copies a WAL with a torn write before it repairs it. If that copy fails, the fatal message names only the WAL.
  { code: 'noSpace', pattern: /no space left on device|disk quota exceeded/, where: 'anyIfFatal', seen: [] },

  // Data corruption. A failure to decode a key, lease, event or auth record is attributed to the database. Other
  // decoding failures are attributed to the WAL.
  {
    code: 'bolt',
    pattern: new RegExp(
      [
        /(cannot|failed to) open database.*(invalid database|version mismatch|checksum error|file size too small)/,
        /freepages: failed to get all reachable pages|but self identifies as|has unexpected type\/flags/,
        /invalid page type|invalid childAt|invalid meta pages|multiple references \(stack/,
        /invalid freelist page|page \d+ already freed|cannot free page \d|(overlapped|duplicated) free page|above high water mark/,
        /failed to unmarshal (mvccpb\.KeyValue|lease proto item|'authpb\.)|cannot unmarshal event|unexpected smaller revision/,
      ]
        .map(({ source }) => source)
        .join('|'),
    ),
    where: 'last',
    seen: untilNow,
  },
  {
    code: 'walCrc',
    pattern:
      /\bcrc mismatch|max entry size limit exceeded|wal: slice bounds out of range|wal: conflicting metadata|unexpected block type|unmarshal should never fail|proto:\s(\w+: )?(illegal|wrong wireType|wiretype end group|integer overflow|negative length|unexpected EOF|cannot parse invalid wire-format)/,
    where: 'last',
    seen: untilNow,
  },
  {
    code: 'walMissing',
    pattern:
      /wal: file not found|wal: snapshot (not found|mismatch)|wal: file sequence numbers|panic: cannot use none as id/,
    where: 'last',
    seen: untilNow,
  },
  {
    code: 'snap',
    pattern:
      /failed to find database snapshot file|database snapshot file path error|snap: crc mismatch|of the backend is missing|does not match with snapshot/,
    where: 'last',
    seen: untilNow,
  },
  { code: 'boltFault', pattern: /^unexpected fault address/, where: 'last', seen: untilNow },
  {
    code: 'tocommit',
    pattern: /(tocommit\(\d+\)|state\.commit \d+|\bapplied\(\d+\)) is out of range/,
    where: 'last',
    seen: all,
  },

  // systemd's report.
  {
    code: 'outOfMemory',
    pattern:
      /^\S+\.service: (A process of this unit has been killed by the OOM killer|Failed with result 'oom-kill')/,
    where: 'any',
    seen: [],
  },

  // Clean exits.
  {
    code: 'removed',
    pattern: /^(etcdserver|server error): the member has been permanently removed from the cluster/,
    where: 'any',
    seen: all,
  },
  {
    code: 'stopped',
    pattern: /received (\S+ signal, shutting down|signal; shutting down)/,
    where: 'any',
    seen: all,
  },
];

/**
 * Whether an exit cause indicates corrupt data. `boltFault` counts as corruption but can also result from a failing
 * disk, so callers should first check that the whole database file is readable.
 */
export function isCorruption(code: ExitCause): code is CorruptionCode {
  return corruptions.includes(code as CorruptionCode);
}
