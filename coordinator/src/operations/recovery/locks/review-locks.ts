/** Compares the locks in a snapshot with those in the running cluster, and plans the edits that make it safe for Patroni and Stolon. */

import type { KeyEdit, SnapshotScan, SnapshotScanQuery, StoredKey } from '@etcd-agent/etcd';
import {
  canBeLockKey,
  decodeLatin1,
  formatKey,
  isKubernetesKey,
  isStolonClusterData,
  patroniPrefix,
  stolonKeyOfKeeper,
  valueDigest,
} from '@etcd-agent/etcd';
import { LiveKeyReader } from '../../../cluster/members/live-key-reader.js';
import { type Cluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { compareLeasedKeys, unknownLeasedKeyComparison } from './plan/leased-keys.js';
import type { LockReport } from './plan/lock-report.js';
import { type PatroniFacts, patroniKeys, planPatroniRestore } from './plan/patroni.js';

export interface LockReview {
  readonly locks: LockReport;
  /** The changes that the data needs before a client sees it. */
  readonly edits: readonly KeyEdit[];
  readonly isKubernetes: boolean;
}

/** The snapshot to restore, or the reason why the data cannot be read in advance. */
export type RestoredData =
  { scan(query: SnapshotScanQuery): Promise<SnapshotScan> } | { readonly unreadable: string };

type PatroniOptions = Pick<PatroniFacts, 'exact' | 'rolledBackBefore'>;

export async function reviewLocks(
  cluster: Cluster,
  data: RestoredData,
  exact: boolean,
  { isQuorumLost = false } = {},
): Promise<LockReview> {
  const edited = (await readClusterRecord(cluster.state))?.edited;
  const rolledBackBefore =
    edited?.pausedPatroni.filter((prefix) => !edited.keptPatroniConfig?.includes(prefix)) ?? [];
  const live = isQuorumLost ? LiveKeyReader.withoutQuorum() : await LiveKeyReader.open(cluster);
  try {
    return await review(live, data, { exact, rolledBackBefore });
  } finally {
    live.close();
  }
}

async function review(live: LiveKeyReader, data: RestoredData, options: PatroniOptions): Promise<LockReview> {
  const current = new Map<string, string>();
  const livePrefixes = new Set<string>();
  const addCurrent = ({ key, value }: StoredKey): void => {
    const prefix = patroniPrefix(decodeLatin1(key), decodeLatin1(value));
    if (prefix !== undefined) livePrefixes.add(prefix);
    current.set(decodeLatin1(key), valueDigest(value));
  };
  await live.read(await live.leased(canBeLockKey), addCurrent);
  const query = { keys: [...current.keys()], patroniPrefixes: [...livePrefixes].sort() };
  if ('unreadable' in data) {
    const { clusters } = await planPatroni(
      live,
      { ...query, patroniValues: [] },
      { ...options, exact: true },
    );
    const leasedKeys = unknownLeasedKeyComparison(data.unreadable, current);
    return {
      locks: { leasedKeys, patroni: clusters, stolon: await findStolon(live, query.keys, []) },
      edits: [],
      isKubernetes: query.keys.some(isKubernetesKey),
    };
  }
  const scan = await data.scan(query);
  const restored = new Map(scan.digests);
  const unread = [...restored.keys()].filter((key) => !current.has(key));
  if (scan.isComplete) await live.read(unread, addCurrent);
  const { clusters, edits } = await planPatroni(live, scan, options);
  for (const { key } of edits) restored.delete(decodeLatin1(key));
  const problem =
    live.problem ?? (scan.isComplete ? undefined : `there are more than ${scan.digests.length}`);
  const leasedKeys =
    problem === undefined
      ? compareLeasedKeys(current, restored)
      : unknownLeasedKeyComparison(problem, restored);
  const stolon = await findStolon(live, query.keys, scan.stolonKeys);
  const kept = options.exact ? [] : await readStolonData(live, query.keys, scan.stolonKeys);
  const keptStolon = kept.map(({ key }) => formatKey(key));
  return {
    locks: { leasedKeys, patroni: clusters, stolon, ...(kept.length > 0 && { keptStolon }) },
    edits: [...edits, ...kept.map(({ key, value }): KeyEdit => ({ kind: 'put', key, value }))],
    isKubernetes: scan.isKubernetes,
  };
}

async function planPatroni(
  live: LiveKeyReader,
  { patroniPrefixes: prefixes, patroniValues }: Pick<SnapshotScan, 'patroniPrefixes' | 'patroniValues'>,
  options: PatroniOptions,
): Promise<ReturnType<typeof planPatroniRestore>> {
  const current = new Map<string, string>();
  await live.read(prefixes.flatMap(patroniKeys), ({ key, value }) =>
    current.set(decodeLatin1(key), decodeLatin1(value)),
  );
  return planPatroniRestore({ prefixes, current, restored: new Map(patroniValues), ...options });
}

/** Also finds running Stolon clusters, because the restored data may be unreadable or older than they are. */
export async function findStolon(
  live: LiveKeyReader,
  leasedKeys: readonly string[],
  restoredKeys: readonly string[],
): Promise<string[]> {
  const running = await readStolonData(live, leasedKeys, []);
  const keys = new Set([...restoredKeys, ...running.map(({ key }) => decodeLatin1(key))]);
  return [...keys].sort().map((key) => formatKey(Buffer.from(key, 'latin1')));
}

async function readStolonData(
  live: LiveKeyReader,
  leasedKeys: readonly string[],
  restoredKeys: readonly string[],
): Promise<StoredKey[]> {
  const found: StoredKey[] = [];
  const candidates = new Set([...restoredKeys, ...leasedKeys.flatMap((key) => stolonKeyOfKeeper(key) ?? [])]);
  await live.read([...candidates], (stored) => {
    if (isStolonClusterData(decodeLatin1(stored.key), decodeLatin1(stored.value))) found.push(stored);
  });
  return found;
}
