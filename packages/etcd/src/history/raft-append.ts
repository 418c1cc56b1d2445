/** Encodes the raft messages of a replay. They belong to etcd's peer protocol, which is internal. */
import type { MemberId } from '../ids.js';
import { encodeMessage } from '../protobuf.js';
import { describeKnownMinors, type EtcdVersion, featuresOf, isKnownMinor } from '../versions/versions.js';

/** The name of the temporary member. No node can have it, so it identifies a replayed snapshot. */
export const replayMemberName = '_replay';
/** The member's name in the result of an offline salvage, whose data can be from any cluster. */
export const salvageMemberName = '_salvage';

/** Returns the reason why this version cannot replay the log, if there is one. */
export function replayBlocker(version: EtcdVersion): string | undefined {
  if (isKnownMinor(version) && featuresOf(version).replaysLog) return undefined;
  const supported = describeKnownMinors(({ replaysLog }) => replaysLog);
  return `point-in-time recovery supports etcd ${supported}, not ${version.text}`;
}

export interface AppendedEntry {
  /** 0 for a request, and 1 for a membership change. */
  readonly type: 0 | 1;
  readonly data: Uint8Array;
}

export interface RaftAppend {
  readonly from: MemberId;
  readonly to: MemberId;
  readonly term: number;
  /** The entry that precedes the new ones. */
  readonly previous: { readonly index: number; readonly term: number };
  readonly entries: readonly AppendedEntry[];
}

const msgApp = 3n;
const removeNode = 1n;
/** An upper bound for the tags and numbers of one entry. */
const overheadBytes = 48;

/** Encodes a `MsgApp` that also commits its entries. `encodeMessage` is too slow for millions of entries. */
export function encodeRaftAppend({ from, to, term, previous, entries }: RaftAppend): Uint8Array {
  const numbers = [`0x${to}`, `0x${from}`, term, previous.term, previous.index].map(BigInt);
  const head = encodeMessage(msgApp, ...numbers, undefined, BigInt(previous.index + entries.length));
  const message = Buffer.allocUnsafe(
    entries.reduce((sum, { data }) => sum + overheadBytes + data.length, head.length),
  );
  message.set(head);
  let at = head.length;
  for (const [offset, { type, data }] of entries.entries()) {
    const index = previous.index + 1 + offset;
    const fields = varints(1 << 3, type, 2 << 3, term, 3 << 3, index, (4 << 3) | 2, data.length);
    for (const part of [varints((7 << 3) | 2, fields.length + data.length), fields, data]) {
      message.set(part, at);
      at += part.length;
    }
  }
  return message.subarray(0, at);
}

export function memberRemovalEntry(member: MemberId): AppendedEntry {
  return { type: 1, data: encodeMessage(1n, removeNode, BigInt(`0x${member}`)) };
}

function varints(...numbers: readonly number[]): number[] {
  const bytes: number[] = [];
  for (let rest of numbers) {
    for (; rest > 0x7f; rest = Math.floor(rest / 0x80)) bytes.push((rest % 0x80) | 0x80);
    bytes.push(rest);
  }
  return bytes;
}
