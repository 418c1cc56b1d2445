/**
 * The data directory of one simulated etcd: the raft log, the hard state and the applied state. It is plain data, and
 * faults delete it, damage it or restore an older copy. etcd-apply.ts applies entries, and etcd-wal.ts generates the
 * bytes that production code reads.
 */
import type { ClusterId, Member, MemberId } from '@etcd-agent/etcd';

import { cloneDbSpace, type DbSpace } from './etcd-space.js';
import type { WrittenWal } from './etcd-wal.js';

export { encodeWal } from './etcd-wal.js';

/** The payload of one log entry. */
export type RaftCommand =
  /**
   * The first entry of a restored cluster. It gives members that join later the snapshot's keys, as a raft snapshot
   * would.
   */
  | { readonly kind: 'restored'; readonly snapshot: EtcdSnapshot }
  /** The empty entry that a new leader appends. */
  | { readonly kind: 'nothing' }
  /** `bytes` is the size that the value is assumed to have. */
  | { readonly kind: 'put'; readonly key: string; readonly value: string; readonly bytes?: number }
  | { readonly kind: 'compact'; readonly revision: number }
  | { readonly kind: 'delete'; readonly key: string }
  | {
      readonly kind: 'lock';
      readonly key: string;
      readonly owner: string;
      readonly lease: string;
      readonly ttlMs: number;
    }
  | { readonly kind: 'revoke'; readonly lease: string }
  | { readonly kind: 'alarm'; readonly on: boolean; readonly memberId: MemberId; readonly type: AlarmType }
  /** A started member publishes its name and client URLs. */
  | {
      readonly kind: 'publish';
      readonly memberId: MemberId;
      readonly name: string;
      readonly clientURLs: readonly string[];
    }
  | { readonly kind: 'add'; readonly member: MemberRow }
  | { readonly kind: 'remove'; readonly memberId: MemberId }
  | { readonly kind: 'promote'; readonly memberId: MemberId }
  | { readonly kind: 'update'; readonly memberId: MemberId; readonly peerURLs: readonly string[] };

export type AlarmType = 'NOSPACE' | 'CORRUPT';

export interface LogEntry {
  readonly term: number;
  readonly index: number;
  readonly command: RaftCommand;
  /** Identifies the proposal, so that its proposer receives the outcome. */
  readonly request?: string;
}

/** An entry of the member list. */
export type MemberRow = Omit<Member, 'started'>;

export interface StoredValue {
  readonly value: string;
  readonly lease?: string;
  readonly bytes?: number;
}

/** The state that results from the applied log entries. */
export interface AppliedState {
  index: number;
  /** The store's revision. */
  revision: number;
  members: readonly MemberRow[];
  /** Removed member IDs. They are never accepted again. */
  removed: readonly MemberId[];
  alarms: readonly { readonly memberId: MemberId; readonly type: AlarmType }[];
  store: Map<string, StoredValue>;
  leases: Map<string, { readonly key: string; readonly ttlMs: number }>;
  /** The hash of the store as of each revision. */
  hashes: number[];
  space: DbSpace;
}

/** The part of the applied state that a snapshot contains. Immutable. */
export type EtcdSnapshot = Readonly<
  Pick<AppliedState, 'revision' | 'alarms' | 'store' | 'leases' | 'hashes' | 'space'>
>;

export interface EtcdDisk {
  readonly clusterId: ClusterId;
  readonly memberId: MemberId;
  /** The entry with index n is at position n - 1. */
  log: LogEntry[];
  hardState: { term: number; vote: MemberId | undefined; commit: number };
  applied: AppliedState;
  /** The newest raft snapshot, whether taken locally or received. */
  raftSnapshot?: { readonly term: number; readonly index: number };
  /** The index at which the leader's database last replaced this member's. */
  receivedAt?: number;
  /** If set, etcd exits this way immediately at startup. */
  damage?: DiskCorruption;
  /** The WAL bytes as of the last read. Replaced, never mutated. */
  written?: WrittenWal;
}

export interface DiskCorruption {
  readonly exitCode: number;
  readonly lastWords: string;
}

/** Kinds of damage that etcd detects at startup, with its real log lines. */
export const diskCorruptions = {
  walChecksum: {
    exitCode: 1,
    lastWords: '{"level":"fatal","msg":"discovery failed","error":"walpb: crc mismatch"}',
  },
  snapshot: {
    exitCode: 2,
    lastWords:
      '{"level":"panic","msg":"failed to recover v3 backend from snapshot","error":"failed to find database snapshot file"}',
  },
  backend: {
    exitCode: 2,
    lastWords: '{"level":"panic","msg":"failed to open database","error":"invalid database"}',
  },
  freePages: {
    exitCode: 2,
    lastWords: 'panic: freepages: failed to get all reachable pages (page 3: multiple references)',
  },
} as const satisfies Record<string, DiskCorruption>;

/** The newest entry, or index and term 0 for an empty log. */
export function lastLogEntry(disk: EtcdDisk): { readonly index: number; readonly term: number } {
  return disk.log[disk.log.length - 1] ?? { index: 0, term: 0 };
}

/** Returns a copy that later changes do not affect, for rolling back a disk. */
export function cloneDisk(disk: EtcdDisk): EtcdDisk {
  const { applied } = disk;
  return {
    ...disk,
    log: [...disk.log],
    hardState: { ...disk.hardState },
    applied: {
      ...applied,
      store: new Map(applied.store),
      leases: new Map(applied.leases),
      hashes: [...applied.hashes],
      space: cloneDbSpace(applied.space),
    },
  };
}

/**
 * Does what `--force-new-cluster` does at startup. The IDs and the term stay. Uncommitted entries are discarded, and
 * committed removals of all other members take their place.
 */
export function forceNewCluster({ log, hardState, applied, memberId }: EtcdDisk): void {
  log.length = hardState.commit;
  for (const { id } of applied.members) {
    if (id === memberId) continue;
    log.push({ term: hardState.term, index: log.length + 1, command: { kind: 'remove', memberId: id } });
  }
  hardState.commit = log.length;
}

/** Changes a value without going through raft. Only a hash comparison detects it. */
export function corruptSilently(disk: EtcdDisk, key: string, value: string): void {
  const { applied } = disk;
  applied.store.set(key, { ...applied.store.get(key), value });
  applied.hashes = applied.hashes.map((hash) => (hash ^ 0x5bd1_e995) >>> 0);
}
