/** Indexes what the log's entries request. The log does not record whether etcd accepted a request. */

import { createHash } from 'node:crypto';
import { type RequestedWrite, requestFields } from '../../disk/raft-request.js';
import type { LogEntry, LogSegment } from '../../history/segment.js';
import { decodeLatin1 } from '../../keys/key-text.js';
import { ProtobufMessage } from '../../protobuf.js';
import { ifDamaged } from '../if-damaged.js';
import { possibleWrites } from '../match-base.js';

export interface LoggedWrite {
  readonly index: number;
  /** The `digestOf` a put, or undefined for a deletion. */
  readonly digest: number | undefined;
  /** The write happens if and only if its key was last modified at this revision, as in Kubernetes. Otherwise 0. */
  readonly expects: number;
  readonly isUnconditional: boolean;
  /** The write happens only if its key does not exist. */
  readonly isCreation: boolean;
  readonly isOnlyWrite: boolean;
}

/** Bounds the memory. Older entries are ignored. */
const writesMax = 200_000;
const deletedRangesMax = 256;
const txnFields = { compare: 1, success: 2, failure: 3 } as const;
const compareFields = {
  result: 1,
  target: 2,
  key: 3,
  version: 4,
  created: 5,
  modified: 6,
  rangeEnd: 64,
} as const;
/** The targets up to this one are the version and the two revisions, which are 0 for a missing key. */
const modifiedTarget = 2;
const operationFields = { range: 1, txn: 4 } as const;
const noValue = new Uint8Array();

export function digestOf(key: string, value: Uint8Array): number {
  return createHash('sha256').update(`${key.length} ${key}`).update(value).digest().readUIntBE(0, 6);
}

export class LogEvidence {
  /** The range of the indexed entries. It is empty without a log. */
  after = Number.POSITIVE_INFINITY;
  last = 0;
  /** The index after which the log begins, including the ignored entries. */
  start = Number.POSITIVE_INFINITY;
  readonly writes = new Map<string, LoggedWrite[]>();
  /** The newest unconditional deletions of ranges. */
  readonly deletedRanges: { readonly index: number; readonly from: string; readonly to: string }[] = [];
  /** A revocation has no TTL. */
  readonly leaseChanges: { readonly index: number; readonly id: bigint; readonly ttl?: bigint }[] = [];
  readonly compactions: number[] = [];
  /** The entries that change alarms, users, roles or authentication, and thereby which writes etcd accepts. */
  readonly accessChanges: number[] = [];
  private readonly writers = new Map<number, LoggedWrite | 'several'>();
  /** A put without a value can keep the previous one. */
  private readonly keptValues = new Set<string>();

  static async read(readLog: () => AsyncIterable<LogSegment>): Promise<LogEvidence> {
    const weigh = ({ entries }: LogSegment): number =>
      entries.reduce((sum, entry) => sum + Math.max(1, possibleWrites(entry).length), 0);
    let remaining = 0;
    for await (const segment of readLog()) remaining += weigh(segment);
    const log = new LogEvidence();
    for await (const segment of readLog()) {
      log.start = Math.min(log.start, segment.after);
      if (remaining > writesMax) remaining -= weigh(segment);
      if (remaining > writesMax) continue;
      log.after = Math.min(log.after, segment.after);
      for (const entry of segment.entries) if (entry.index > log.last) log.add(entry);
      log.last = Math.max(log.last, segment.last);
    }
    return log;
  }

  writerOf(key: string, value: Uint8Array): LoggedWrite | 'several' | undefined {
    if (this.keptValues.has(key)) return 'several';
    return this.writes.has(key) ? this.writers.get(digestOf(key, value)) : undefined;
  }

  /** Whether the write can have left the key with the value that has this digest. */
  canProduce(write: LoggedWrite, key: string, digest: number): boolean {
    return write.digest === digest || (this.keptValues.has(key) && write.digest === digestOf(key, noValue));
  }

  private add(entry: LogEntry): void {
    const { index } = entry;
    try {
      const request = new ProtobufMessage(entry.data);
      const has = (name: keyof typeof requestFields): boolean =>
        request.repeated(requestFields[name]).length > 0;
      if (has('put') || has('delete') || has('txn')) {
        this.addWrites(index, possibleWrites(entry), request.message(requestFields.txn));
      } else if (has('leaseGrant')) {
        const grant = request.message(requestFields.leaseGrant);
        this.leaseChanges.push({ index, id: grant.uint64(2), ttl: grant.uint64(1) });
      } else if (has('leaseRevoke')) {
        this.leaseChanges.push({ index, id: request.message(requestFields.leaseRevoke).uint64(1) });
      } else if (has('compaction')) {
        this.compactions.push(request.message(requestFields.compaction).number(1));
      } else if (!has('leaseCheckpoint')) this.accessChanges.push(index);
    } catch (error) {
      // A client can send fields that the decoder does not support.
      ifDamaged(error);
    }
  }

  private addWrites(index: number, requested: readonly RequestedWrite[], txn: ProtobufMessage): void {
    const compares = txn.messages(txnFields.compare);
    const isSimple =
      txn.messages(txnFields.failure).every((each) => each.bytes(operationFields.range).length > 0) &&
      txn.messages(txnFields.success).every((each) => each.bytes(operationFields.txn).length === 0);
    const isUnconditional = isSimple && compares.length === 0;
    for (const each of requested) {
      if (!('key' in each)) continue;
      const key = decodeLatin1(each.key);
      if (each.kind === 'rangeDeletes') {
        if (isUnconditional) this.deletedRanges.push({ index, from: key, to: decodeLatin1(each.operand) });
        if (this.deletedRanges.length > deletedRangesMax) this.deletedRanges.shift();
        continue;
      }
      const digest = each.kind === 'puts' ? digestOf(key, each.operand) : undefined;
      const expected = isSimple ? expectedRevision(compares, key) : undefined;
      const write = {
        index,
        digest,
        expects: expected ?? 0,
        isCreation: expected === 0,
        isUnconditional,
        isOnlyWrite: requested.length === 1,
      };
      const earlier = this.writes.get(key);
      if (earlier === undefined) this.writes.set(key, [write]);
      else earlier.push(write);
      if (digest === undefined) continue;
      this.writers.set(digest, this.writers.has(digest) ? 'several' : write);
      if (each.operand.length === 0) this.keptValues.add(key);
    }
  }
}

/** Returns 0 if the key must not exist, and undefined for any other kind of condition. */
function expectedRevision([compare, ...others]: readonly ProtobufMessage[], key: string): number | undefined {
  if (compare === undefined || others.length > 0) return undefined;
  if (compare.number(compareFields.target) > modifiedTarget) return undefined;
  if (compare.flag(compareFields.version) || compare.flag(compareFields.created)) return undefined;
  const isEquality =
    !compare.flag(compareFields.result) && compare.bytes(compareFields.rangeEnd).length === 0;
  const isOfKey = decodeLatin1(compare.bytes(compareFields.key)) === key;
  return isEquality && isOfKey ? compare.number(compareFields.modified) : undefined;
}
