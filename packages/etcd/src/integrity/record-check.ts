/**
 * Checks the records of etcd's `key` bucket. A record's key consists of its revision, an underscore, its position in that
 * revision, and a `t` if it is a deletion. Its value is an `mvccpb.KeyValue`.
 */

import { type BoltEntry, BoltError, type Page } from '../disk/bolt-page.js';
import { MalformedDataError, ProtobufFieldReader } from '../protobuf.js';

const revisionKeyBytes = 17;
const underscore = '_'.charCodeAt(0);
const tombstoneMark = 't'.charCodeAt(0);
/** The size of the filter of creation revisions. A collision only hides a warning. */
const creationSlots = 2 ** 22;
const gapsMax = 16;

export class RecordCheck {
  /** The revisions of the first and the last record, or 0 if there is none. */
  oldest = 0;
  newest = 0;
  /** Ranges of missing revisions, including both ends. */
  private readonly gaps: { readonly first: number; readonly last: number }[] = [];
  /** Revisions up to this one were seen or compacted. */
  private covered: number;

  private readonly creations = new Uint8Array(creationSlots);
  private orphan: number | undefined;

  constructor(private readonly compactedRevision: number) {
    // The first write has revision 2.
    this.covered = Math.max(compactedRevision, 1);
  }

  /** Takes the records in key order. Throws {@link BoltError} if etcd cannot have written this one. */
  add({ key, value, isBucket }: BoltEntry, page: Page): void {
    if (isBucket || !isRevisionKey(key))
      throw new BoltError(`${page.name} does not belong to the key bucket`);
    const revision = revisionOf(key);
    // A restore raises the revision by adding an empty record.
    if (value.length > 0) this.addValue(revision, key.length > revisionKeyBytes, value, page);
    this.oldest ||= revision;
    this.newest = revision;
    this.covered = Math.max(this.covered, revision);
  }

  private addValue(revision: number, isTombstone: boolean, value: Uint8Array, page: Page): void {
    const record = decodeRecord(value);
    if (record === undefined || (!isTombstone && record.modified !== revision))
      throw new BoltError(`the record of revision ${revision} in ${page.name} is invalid`);
    if (revision - this.covered > 1 && Number.isSafeInteger(revision) && this.gaps.length < gapsMax)
      this.gaps.push({ first: this.covered + 1, last: revision - 1 });
    if (isTombstone) return;
    // A compaction keeps the value that a later update replaces.
    const slot = record.created % creationSlots;
    const isUpdate = record.created > 0 && record.created < revision;
    if (isUpdate && revision > this.compactedRevision && this.creations[slot] === 0) this.orphan ??= revision;
    this.creations[slot] = 1;
  }

  /** Describes the first update of a key that has no earlier record. A migration from the v2 store writes those too. */
  describeOrphan(): string | undefined {
    return this.orphan === undefined ? undefined : `revision ${this.orphan} updates a key that is missing`;
  }

  /** Describes the first range of revisions that are missing although they were not compacted. */
  describeGap(): string | undefined {
    const [gap] = this.gaps;
    if (gap === undefined) return undefined;
    if (gap.first === gap.last) return `revision ${gap.first} is missing`;
    return `revisions ${gap.first} to ${gap.last} are missing`;
  }

  isInGap(revision: number): boolean {
    return this.gaps.some(({ first, last }) => first <= revision && revision <= last);
  }
}

/** The position's high byte is always zero, which distinguishes a revision from a name with an underscore. */
export function isRevisionKey(key: Uint8Array): boolean {
  const isTombstone = key.length === revisionKeyBytes + 1 && key[revisionKeyBytes] === tombstoneMark;
  return (key.length === revisionKeyBytes || isTombstone) && key[8] === underscore && key[9] === 0;
}

/** Above 2^53, the result is rounded as `Number` rounds a bigint. */
export function revisionOf(key: Uint8Array): number {
  return uint32(key, 0) * 2 ** 32 + uint32(key, 4);
}

function uint32(bytes: Uint8Array, at: number): number {
  return ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0;
}

/** Returns undefined if the record is malformed. */
function decodeRecord(
  value: Uint8Array,
): { readonly created: number; readonly modified: number } | undefined {
  try {
    const record = { created: 0, modified: 0 };
    for (const fields = new ProtobufFieldReader(value); fields.next();) {
      if (fields.field === 2) record.created = Number(fields.uint64());
      else if (fields.field === 3) record.modified = Number(fields.uint64());
    }
    return record;
  } catch (error) {
    if (error instanceof MalformedDataError) return undefined;
    throw error;
  }
}
