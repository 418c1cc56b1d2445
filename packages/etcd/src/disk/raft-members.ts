/**
 * Reconstructs the raft membership (voters and learners) that a stopped member will load when it next starts. Reads the
 * newest `member/snap/*.snap` file, then replays any later configuration changes from the WAL.
 *
 * This is necessary because the membership stored in the database is unreliable:
 * - etcd 3.5.1 to 3.5.19 never write learner promotions to the `members` bucket.
 * - In 3.3 and 3.4, `snapshot restore` leaves the source cluster's members in that bucket.
 * - After a restore, `confState` in the `meta` bucket still describes the source cluster. This affects every version
 *   that stores `confState` (seen with 3.5.16 to 3.7.4).
 */

import { type MemberId, memberIdFromUint64 } from '../ids.js';
import { MalformedDataError, ProtobufFieldReader } from '../protobuf.js';
import { crc32c } from './crc32c.js';
import type { ConfChangeEntry } from './wal-tail.js';

export type RaftRole = 'voter' | 'learner';

/** The membership as of log entry `index`. */
export interface RaftMembers {
  readonly index: string;
  readonly roles: ReadonlyMap<MemberId, RaftRole>;
}

/** A membership change in the raft log. */
interface ConfChange {
  readonly index: number | bigint;
  readonly kind: 'addVoter' | 'addLearner' | 'promote' | 'remove';
  readonly id: MemberId;
  /** The new member's peer URLs. Set only if the change adds a member. */
  readonly peerURLs: readonly string[];
}

/**
 * The member records in the database, used to detect membership changes that etcd rejected at apply time. The raft log
 * does not record such rejections.
 */
export interface AppliedMemberRecords {
  /** Index of the last raft entry that has been applied to these member records. */
  readonly consistentIndex: string;
  readonly members: readonly { readonly id: MemberId; readonly peerURLs: readonly string[] }[];
}

/** The empty membership, used as the starting point when replaying a log from the cluster's bootstrap. */
export const emptyRaftMembers: RaftMembers = { index: '0', roles: new Map() };

/** Reads the membership and the v2 store from a complete `.snap` file. Throws {@link MalformedDataError} if it is damaged. */
export function readSnapMembers(bytes: Uint8Array): RaftMembers & { readonly store: Uint8Array } {
  const [sum, snapshot] = numberAndBytes(bytes);
  if (snapshot === undefined || BigInt(crc32c(snapshot, 0)) !== BigInt(sum))
    throw new MalformedDataError('checksum mismatch');
  const roles = new Map<MemberId, RaftRole>();
  const metadata = bytesOf(snapshot, 2);
  for (const fields = new ProtobufFieldReader(bytesOf(metadata, 1)); fields.next();) {
    if (!fields.isNumber) throw new MalformedDataError('a member ID is not a number');
    if (fields.field === 1 || fields.field === 2)
      roles.set(memberIdFromUint64(BigInt(fields.uint64())), fields.field === 1 ? 'voter' : 'learner');
  }
  let index = '0';
  for (const fields = new ProtobufFieldReader(metadata); fields.next();)
    if (fields.field === 2) index = String(fields.uint64());
  return { index, roles, store: bytesOf(snapshot, 1) };
}

/**
 * Decodes a membership change. Returns undefined if the change only updates addresses. Throws {@link MalformedDataError} if the
 * entry is invalid.
 */
function readConfChange({ index, data }: ConfChangeEntry): ConfChange | undefined {
  let type: number | bigint = 0;
  let id: number | bigint = 0;
  let context: Uint8Array = new Uint8Array();
  for (const fields = new ProtobufFieldReader(bytesOf(data, 4)); fields.next();) {
    if (fields.field === 2) type = fields.uint64();
    else if (fields.field === 3) id = fields.uint64();
    else if (fields.field === 4) context = fields.bytes();
  }
  const { isPromote, peerURLs } = contextOf(context);
  const kind = isPromote ? 'promote' : kinds[Number(type)];
  return kind === undefined ? undefined : { index, kind, id: memberIdFromUint64(BigInt(id)), peerURLs };
}

/**
 * Applies the membership changes in `entries` up to and including index `commit`. Throws {@link MalformedDataError} if an entry
 * cannot be decoded.
 */
export function applyConfChanges(
  before: RaftMembers,
  entries: readonly ConfChangeEntry[],
  commit: string,
  rows: AppliedMemberRecords,
): RaftMembers {
  const roles = new Map(before.roles);
  for (const entry of entries) {
    if (BigInt(entry.index) <= BigInt(before.index) || BigInt(entry.index) > BigInt(commit)) continue;
    const change = readConfChange(entry);
    if (change === undefined) continue;
    const { kind, id } = change;
    if (kind === 'remove') roles.delete(id);
    else if (kind === 'promote') {
      if (roles.has(id)) roles.set(id, 'voter');
    } else if (!wasRefused(change, roles, rows)) roles.set(id, kind === 'addVoter' ? 'voter' : 'learner');
  }
  return { index: commit, roles };
}

/**
 * Whether etcd rejected a `member add` request (for example, because the peer URL was already in use). The raft log
 * does not record rejections, so they are inferred from the database, which lists only members that were added
 * successfully.
 */
function wasRefused(
  { index, id, peerURLs }: ConfChange,
  roles: ReadonlyMap<MemberId, RaftRole>,
  { consistentIndex, members }: AppliedMemberRecords,
): boolean {
  if (members.some((row) => row.id === id)) return false;
  if (BigInt(index) <= BigInt(consistentIndex)) return true;
  return members.some((row) => roles.has(row.id) && row.peerURLs.some((url) => peerURLs.includes(url)));
}

/** Kinds of membership change, indexed by raft's ConfChangeType. Type 2 is ignored because it only updates addresses. */
const kinds = ['addVoter', 'remove', undefined, 'addLearner'] as const;

function contextOf(context: Uint8Array): { isPromote: boolean; peerURLs: string[] } {
  if (context.length === 0) return { isPromote: false, peerURLs: [] };
  try {
    // Ignore the member ID in this JSON, because JSON.parse loses precision on 64-bit integers.
    const { isPromote, peerURLs } = JSON.parse(Buffer.from(context).toString()) as Record<string, unknown>;
    return {
      isPromote: isPromote === true,
      peerURLs: Array.isArray(peerURLs) ? peerURLs.filter((each) => typeof each === 'string') : [],
    };
  } catch {
    throw new MalformedDataError('a membership change is not valid JSON');
  }
}

function numberAndBytes(message: Uint8Array): [number | bigint, Uint8Array | undefined] {
  let number: number | bigint = 0;
  let bytes: Uint8Array | undefined;
  for (const fields = new ProtobufFieldReader(message); fields.next();) {
    if (fields.field === 1) number = fields.uint64();
    else if (fields.field === 2) bytes = fields.bytes();
  }
  return [number, bytes];
}

function bytesOf(message: Uint8Array, field: number): Uint8Array {
  for (const fields = new ProtobufFieldReader(message); fields.next();)
    if (fields.field === field) return fields.bytes();
  throw new MalformedDataError(`field ${field} is missing`);
}
