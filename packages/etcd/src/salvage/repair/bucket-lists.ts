/**
 * Recovers the buckets other than `key`. Each transaction writes a new list of buckets, which contains the small buckets
 * and refers to the larger ones. Earlier lists remain in free pages.
 */

import type { BoltFile } from '../../disk/bolt.js';
import { type BoltEntry, BoltError } from '../../disk/bolt-page.js';
import { requiredBuckets } from '../../edit/page-writer.js';
import { readStoreState } from '../../integrity/lost-records.js';
import { isRevisionKey } from '../../integrity/record-check.js';
import { TreeCheck } from '../../integrity/tree-check.js';
import { decodeLatin1 } from '../../keys/key-text.js';
import { ProtobufMessage } from '../../protobuf.js';
import { ifDamaged } from '../if-damaged.js';
import type { PageIndex } from './page-index.js';

export interface BucketList {
  readonly file: BoltFile;
  /** The last raft entry that the transaction had applied. */
  readonly index: number;
  readonly compacted: number;
  readonly isCompacting: boolean;
}

/** The keys are latin1 strings. */
export type Bucket = Map<string, Uint8Array>;

export interface RecoveredBuckets {
  readonly buckets: Map<string, Bucket>;
  /** False if the leases are missing, or older than the log. */
  readonly hasLeases: boolean;
  readonly warnings: readonly string[];
}

const authAdvice =
  'so authentication is OFF in the result; before you start the clients, recreate them and run "etcdctl auth enable", which can demote the primary of a running Patroni; on a managed cluster, "coordinator auth enable" checks for that';

/** Returns the best list first. Committed lists are preferred, because a free page can be from before a restore. */
export async function readBucketLists(pages: PageIndex): Promise<BucketList[]> {
  const lists: BucketList[] = [];
  for (const id of new Set([...pages.committedLists, ...pages.bucketLists])) {
    const file = pages.fileAt(id);
    const state = await readStoreState(file).catch(ifDamaged);
    if (state?.index !== undefined && Number.isSafeInteger(state.index + state.compacted))
      lists.push({ ...state, index: state.index, file });
  }
  const rank = ({ file }: BucketList): number => Number(pages.committedLists.includes(file.meta.root));
  // A restore resets the index, but never lowers the compacted revision.
  return lists.sort((a, b) => rank(b) - rank(a) || b.compacted - a.compacted || b.index - a.index);
}

/**
 * Returns the buckets as of the first list. The members are omitted, because a restore replaces them.
 * @param logStart the index after which the log shows every change of a lease
 */
export async function recoverBuckets(
  lists: readonly BucketList[],
  logStart: number,
): Promise<RecoveredBuckets> {
  const buckets = new Map<string, Bucket>(requiredBuckets.map((name) => [name, new Map()]));
  buckets.delete('key');
  const recover = async (name: string, sources: readonly BucketList[]): Promise<boolean> => {
    for (const { file } of sources) {
      const bucket = await readBucket(file, name).catch(ifDamaged);
      if (bucket === undefined) continue;
      buckets.set(name, bucket);
      return true;
    }
    return false;
  };
  const warnings: string[] = [];
  for (const name of ['alarm', 'cluster', 'meta']) await recover(name, lists);
  const recent = lists.filter(({ index }, at) => at === 0 || index >= logStart);
  const hasLeases = await recover('lease', recent);
  if (!hasLeases) {
    await recover('lease', lists);
    warnings.push('its list of leases is damaged');
  }

  const hasSettings = await recover('auth', lists.slice(0, 1));
  const sameAuth = await withSameAuthRevision(lists);
  const hasUsers = await recover('authUsers', sameAuth);
  const hasRoles = await recover('authRoles', sameAuth);
  const auth = buckets.get('auth');
  if (!hasSettings) {
    warnings.push(`any users and roles that it had are lost, ${authAdvice} if it was on`);
  } else if (auth?.get('authEnabled')?.[0] === 1 && !(hasRoles && buckets.get('authUsers')?.has('root'))) {
    // etcd would reject the log's writes, and possibly every login.
    auth.delete('authEnabled');
    warnings.push(`its users or roles are lost, ${authAdvice}`);
  } else if (!hasUsers || !hasRoles) warnings.push('its users or roles are lost');
  return { buckets, hasLeases, warnings };
}

async function withSameAuthRevision(lists: readonly BucketList[]): Promise<BucketList[]> {
  const revisions: (string | undefined)[] = [];
  for (const { file } of lists) {
    const revision = (await readBucket(file, 'auth').catch(ifDamaged))?.get('authRevision');
    revisions.push(revision && decodeLatin1(revision));
  }
  return lists.filter((_, at) => revisions[at] === revisions[0]);
}

async function readBucket(file: BoltFile, name: string): Promise<Bucket> {
  const root = await file.bucket(name);
  if (root === undefined) throw new BoltError(`the ${name} bucket is missing`);
  const bucket: Bucket = new Map();
  await new TreeCheck(file, () => false).check(root, (entry, page) => {
    if (!belongsTo(name, entry)) throw new BoltError(`${page.name} does not belong to the ${name} bucket`);
    bucket.set(decodeLatin1(entry.key), new Uint8Array(entry.value));
  });
  return bucket;
}

/** A lease, a user and a role repeat their key in their first field. */
function belongsTo(name: string, { key, value, isBucket }: BoltEntry): boolean {
  if (isBucket || isRevisionKey(key)) return false;
  if (name === 'lease')
    return key.length === 8 && Buffer.from(key).readBigUInt64BE() === new ProtobufMessage(value).uint64(1);
  if (name !== 'authUsers' && name !== 'authRoles') return true;
  return Buffer.compare(key, new ProtobufMessage(value).bytes(1)) === 0;
}
