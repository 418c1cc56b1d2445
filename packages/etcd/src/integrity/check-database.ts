/**
 * Decides whether an etcd database is sound. bbolt has no checksums on data pages, so after a lost write, a page can be
 * well formed but belong to an earlier transaction. A false alarm would keep etcd from starting, so a rule that is not
 * certain only warns. No rule can detect a changed value; that takes a comparison with other members.
 */

import { type BoltBucket, BoltFile, decodeBucket, lastTransaction, type ReadAt } from '../disk/bolt.js';
import { type BoltEntry, BoltError, type Page } from '../disk/bolt-page.js';
import { findLostRecords, readStoreState } from './lost-records.js';
import { isRevisionKey, RecordCheck } from './record-check.js';
import { TimeLimitError, TreeCheck } from './tree-check.js';
import { ZeroedBlockCheck, type ZeroedRecords } from './zeroed-blocks.js';

export type DatabaseVerdict =
  | { readonly kind: 'sound'; readonly warnings: readonly string[]; readonly zeroed?: ZeroedRecords }
  | { readonly kind: 'damaged'; readonly reason: string; readonly hasBadBlock?: true }
  | { readonly kind: 'unknown'; readonly reason: string };

/** etcd creates its buckets within this many transactions of creating the file. */
const setupTransactionsMax = 32n;
const leaseIdBytes = 8;

/**
 * Reads every page in use. The file must be a snapshot, or a database that no etcd has open. The verdict is `unknown` if
 * the format is not recognized, the file changes, or `isLate` returns true. Errors from `readAt` are propagated.
 */
export async function checkDatabase(
  readAt: ReadAt,
  { isLate = () => false }: { readonly isLate?: () => boolean } = {},
): Promise<DatabaseVerdict> {
  const before = await transactionOf(readAt);
  // A later etcd may use another format, and etcd rejects an invalid header itself.
  if (before === undefined) return { kind: 'unknown', reason: 'the file has no valid bbolt header' };
  const verdict = await checkFile(readAt, isLate);
  if (before === (await transactionOf(readAt))) return verdict;
  return { kind: 'unknown', reason: 'the file changed during the check' };
}

async function checkFile(readAt: ReadAt, isLate: () => boolean): Promise<DatabaseVerdict> {
  try {
    const file = await BoltFile.open(asPlainArrays(readAt));
    return await checkBuckets(file, new TreeCheck(file, isLate));
  } catch (error) {
    if (error instanceof TimeLimitError) return { kind: 'unknown', reason: 'the check timed out' };
    if (error instanceof BoltError) return { kind: 'damaged', reason: error.message };
    throw error;
  }
}

/** The check creates millions of views, and those of a Buffer cost twice as much. */
function asPlainArrays(readAt: ReadAt): ReadAt {
  return async (offset, length) => {
    const bytes = await readAt(offset, length);
    return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  };
}

async function checkBuckets(file: BoltFile, trees: TreeCheck): Promise<DatabaseVerdict> {
  const buckets = new Map<string, BoltBucket>();
  await trees.check(file.root, (entry, page) => {
    if (!entry.isBucket) throw new BoltError(`${page.name} should list the buckets, but holds other data`);
    buckets.set(Buffer.from(entry.key).toString('latin1'), decodeBucket(entry));
  });
  const keys = buckets.get('key');
  const meta = buckets.get('meta');
  if (keys === undefined || meta === undefined) {
    const reason = `the ${keys === undefined ? 'key' : 'meta'} bucket is missing`;
    return { kind: file.meta.transaction > setupTransactionsMax ? 'damaged' : 'unknown', reason };
  }
  for (const [name, bucket] of buckets)
    if (bucket !== keys) await trees.check(bucket, (entry, page) => requireInBucket(name, entry, page));

  const state = await readStoreState(file);
  const records = new RecordCheck(state.compacted);
  const zeroed = new ZeroedBlockCheck();
  await trees.check(keys, (entry, page) => {
    records.add(entry, page);
    zeroed.add(entry, page);
  });
  const warnings = [...trees.warnings, ...(await findLostRecords({ file, state, trees, records }))];
  if (records.newest > 0 && state.index === undefined) warnings.push('the consistent index is missing');
  return { kind: 'sound', warnings, ...zeroed.result() };
}

/** Buckets that a later etcd adds may have any content. */
function requireInBucket(name: string, { key, isBucket }: BoltEntry, page: Page): void {
  if (!['lease', 'meta', 'members', 'members_removed', 'authUsers', 'authRoles'].includes(name)) return;
  const isForeign = name === 'lease' ? key.length !== leaseIdBytes : isRevisionKey(key);
  if (isBucket || isForeign) throw new BoltError(`${page.name} does not belong to the ${name} bucket`);
}

async function transactionOf(readAt: ReadAt): Promise<string | undefined> {
  try {
    return await lastTransaction(readAt);
  } catch (error) {
    if (error instanceof BoltError) return undefined;
    throw error;
  }
}
