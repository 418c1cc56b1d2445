/** Compares the locks in a snapshot with those in the running cluster, and makes the snapshot safe for Patroni. */
import { createHash } from 'node:crypto';
import {
  decodeLatin1,
  type EditedSnapshot,
  editSnapshot,
  leaseMapKey,
  prefixRange,
  type StoredKey,
  snapshotKeys,
} from '@etcd-agent/etcd';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { readSnapshot } from '../../backup/snapshots/snapshot-file.js';
import { LiveKeyReader, leasedKeysMax } from './live-key-reader.js';
import { canBeLockKey, compareLeasedKeys, unknownLeasedKeyComparison } from './plan/leased-keys.js';
import type { LockReport } from './plan/lock-report.js';
import { isPatroniInitializeKey, patroniKeys, patroniPrefix, planPatroniRestore } from './plan/patroni.js';

export interface LockReview {
  readonly locks: LockReport;
  /** The data to restore instead of the snapshot, if it needs a change. */
  readonly edited: EditedSnapshot | undefined;
}

/** The snapshot to restore, or the reason why the data cannot be read in advance. */
export type RestoredData = { readonly path: string } | { readonly unreadable: string };

export async function reviewLocks(cluster: Cluster, data: RestoredData, exact: boolean): Promise<LockReview> {
  const live = await LiveKeyReader.open(cluster);
  try {
    const { current, restored, prefixes, isComplete } = await observeLeasedKeys(live, data);
    const values = await observeValues(live, data, prefixes.flatMap(patroniKeys));
    if ('unreadable' in data) {
      const { clusters } = planPatroniRestore({ prefixes, ...values, exact: true });
      const leasedKeys = unknownLeasedKeyComparison(data.unreadable, current);
      return { locks: { leasedKeys, patroni: clusters }, edited: undefined };
    }
    const { clusters, edits } = planPatroniRestore({ prefixes, ...values, exact });
    for (const { key } of edits) restored.delete(leaseMapKey(key));
    const problem = live.problem ?? (isComplete ? undefined : `there are more than ${leasedKeysMax}`);
    const leasedKeys =
      problem === undefined
        ? compareLeasedKeys(current, restored)
        : unknownLeasedKeyComparison(problem, restored);
    const edited =
      edits.length === 0 ? undefined : await readSnapshot(data.path, (readAt) => editSnapshot(readAt, edits));
    return { locks: { leasedKeys, patroni: clusters }, edited };
  } finally {
    live.close();
  }
}

/** Reads the keys that have a lease on either side from both sides, and finds the Patroni clusters. */
async function observeLeasedKeys(live: LiveKeyReader, data: RestoredData) {
  const current = new Map<string, string>();
  const restored = new Map<string, string>();
  const prefixes = new Set<string>();
  let isComplete = true;
  const detectPatroni = ({ key, value }: StoredKey): void => {
    const prefix = patroniPrefix(leaseMapKey(key), decodeLatin1(value));
    if (prefix !== undefined) prefixes.add(prefix);
  };
  const addCurrent = (stored: StoredKey): void => {
    detectPatroni(stored);
    current.set(leaseMapKey(stored.key), digestOf(stored));
  };
  const isCompared = (key: string, lease: string): boolean =>
    current.has(key) || (lease !== '0' && canBeLockKey(key));

  await live.read(await live.leased(canBeLockKey), addCurrent);
  await readRestored(
    data,
    (key, lease) => isCompared(key, lease) || isPatroniInitializeKey(key),
    (stored) => {
      detectPatroni(stored);
      const key = leaseMapKey(stored.key);
      if (!isCompared(key, stored.lease)) return;
      if (restored.size < leasedKeysMax) restored.set(key, digestOf(stored));
      else isComplete = false;
    },
  );
  const unread = [...restored.keys()].filter((key) => !current.has(key));
  if (isComplete) await live.read(unread, addCurrent);
  return { current, restored, prefixes: [...prefixes].sort(), isComplete };
}

async function observeValues(live: LiveKeyReader, data: RestoredData, keys: readonly string[]) {
  const current = new Map<string, string>();
  const restored = new Map<string, string>();
  if (keys.length === 0) return { current, restored };
  const selected = new Set(keys);
  await live.read(keys, ({ key, value }) => current.set(leaseMapKey(key), decodeLatin1(value)));
  await readRestored(
    data,
    (key) => selected.has(key),
    ({ key, value }) => restored.set(leaseMapKey(key), decodeLatin1(value)),
  );
  return { current, restored };
}

async function readRestored(
  data: RestoredData,
  select: (key: string, lease: string) => boolean,
  take: (stored: StoredKey) => void,
): Promise<void> {
  if ('unreadable' in data) return;
  await readSnapshot(data.path, async (readAt) => {
    const range = { ...prefixRange(new Uint8Array()), select };
    for await (const stored of snapshotKeys(readAt, range)) take(stored);
  });
}

function digestOf({ value }: StoredKey): string {
  return createHash('sha256').update(value).digest('base64');
}
