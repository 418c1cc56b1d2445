/**
 * Compares each key's newest record with the log. If a hole has swallowed an update or a deletion, the record before it
 * would become current again. Such a key is left out, because a missing key is better than a wrong one.
 */

import type { TreeRecord } from './leaf-records.js';
import type { Leases } from './leases.js';
import type { Anchor, RevisionRange } from './locate-tree.js';
import { digestOf, type LogEvidence, type LoggedWrite } from './log-evidence.js';

export interface KeyReview {
  readonly outdated: ReadonlySet<string>;
  /**
   * Lost records that a transaction in the replay expects and then overwrites, in ascending order. Without a placeholder,
   * it would fail, all later revisions would shift, and the transactions that expect those would fail too.
   */
  readonly placeholders: readonly { readonly key: string; readonly revision: number }[];
  /** Leases that have keys, but no record. */
  readonly lostLeases: ReadonlySet<bigint>;
}

interface ReviewContext {
  readonly log: LogEvidence;
  readonly leases: Leases;
  /** Whether a lease that `leases` lacks is known to have expired. */
  readonly hasAllLeases: boolean;
  readonly start: Anchor;
  /** The revisions whose records may be missing, in ascending order. */
  readonly holes: readonly RevisionRange[];
  /** False if a finished compaction has left no earlier record of a key in a hole. */
  readonly mayHideChanges: boolean;
}

interface NewestRecord extends Pick<TreeRecord, 'revision' | 'lease'> {
  readonly isUnverified: boolean;
  /** Undefined for a deletion. */
  readonly digest: number | undefined;
}

export async function reviewKeys(
  records: AsyncIterable<readonly TreeRecord[]>,
  context: ReviewContext,
): Promise<KeyReview> {
  const { log, leases } = context;
  const newest = await newestRecords(records, context);
  const outdated = new Set<string>();
  const lostLeases = new Set<bigint>();
  for (const [key, record] of newest) {
    if (isOutdated(key, record, context)) outdated.add(key);
    else if (record.lease !== 0n && !leases.has(record.lease)) lostLeases.add(record.lease);
  }
  const placeholders: { key: string; revision: number }[] = [];
  for (const [key, writes] of log.writes) {
    const revision = expectedLostRevision(key, writes, context);
    if (revision > (newest.get(key)?.revision ?? 0)) placeholders.push({ key, revision });
  }
  return { outdated, lostLeases, placeholders: placeholders.sort((a, b) => a.revision - b.revision) };
}

/** To save memory, this omits the keys about which there is no evidence. */
async function newestRecords(
  records: AsyncIterable<readonly TreeRecord[]>,
  context: ReviewContext,
): Promise<Map<string, NewestRecord>> {
  const { log, leases, holes } = context;
  const newest = new Map<string, NewestRecord>();
  for await (const leaf of records)
    for (const { kind, key, value, revision, lease, isUnverified = false } of leaf) {
      const lacksLease = lease !== 0n && !leases.has(lease);
      const mayBeDeleted = kind === 'put' && holes.length > 0 && lastRangeDeletion(key, context) > 0;
      if (log.writes.has(key) || lacksLease || mayBeDeleted)
        newest.set(key, {
          revision,
          lease,
          isUnverified,
          digest: kind === 'put' ? digestOf(key, value) : undefined,
        });
      else newest.delete(key);
    }
  return newest;
}

function isOutdated(
  key: string,
  { revision, lease, isUnverified, digest }: NewestRecord,
  context: ReviewContext,
): boolean {
  const { log, leases, start, holes } = context;
  if (digest === undefined) return false;
  if (isUnverified && context.hasAllLeases && lease !== 0n && !leases.has(lease)) return true;
  const writes = (log.writes.get(key) ?? []).filter(({ index }) => index <= start.index);
  if (leases.isRevoked(lease) || writes.some(({ expects }) => expects === revision)) return true;
  // The remaining signs can also come from a rejected write, so they count only before a hole.
  if (revision > (holes.at(-1)?.last ?? 0)) return false;
  if (writes.some(({ expects }) => expects > revision && isInHole(expects, context))) return true;
  const written = writes.findLast((write) => log.canProduce(write, key, digest))?.index ?? 0;
  if (lastRangeDeletion(key, context) > written) return true;
  if (!context.mayHideChanges)
    return writes.some(({ index, isUnconditional }) => index > written && isUnconditional);
  // A write that expects an earlier revision has failed. Most likely, so has a creation that follows no deletion.
  return writes.some(({ index, expects, isCreation }) => index > written && expects === 0 && !isCreation);
}

/** Returns the lost revision that the key had at the start of the replay, or 0. */
function expectedLostRevision(key: string, writes: readonly LoggedWrite[], context: ReviewContext): number {
  const { start } = context;
  let revision = 0;
  for (const { index, expects } of writes)
    if (index > start.index && expects <= start.revision) revision = Math.max(revision, expects);
  if (revision === 0 || !isInHole(revision, context)) return 0;
  // A slow client can expect a revision that was already replaced.
  const earlier = writes.filter(({ index }) => index <= start.index);
  const last = earlier.at(-1);
  const isReplaced =
    earlier.some(({ expects }) => expects >= revision) ||
    (last?.isUnconditional === true && last.digest === undefined) ||
    lastRangeDeletion(key, context) > (last?.index ?? 0);
  return isReplaced ? 0 : revision;
}

function isInHole(revision: number, { holes }: ReviewContext): boolean {
  return holes.some(({ first, last }) => first <= revision && revision <= last);
}

function lastRangeDeletion(key: string, { log, start }: ReviewContext): number {
  const deletion = log.deletedRanges.findLast(
    ({ index, from, to }) => index <= start.index && from <= key && (key < to || to === '\0'),
  );
  return deletion?.index ?? 0;
}
