/**
 * Finds the locks and applications in a snapshot. The scan runs on the machine that has the file, so its query and result
 * must fit in one message. Keys and values are latin1 strings.
 */

import { createHash } from 'node:crypto';
import type { ReadAt } from '../disk/bolt.js';
import { snapshotKeys } from '../disk/snapshot-keys.js';
import { prefixRange } from '../keys/key-range.js';
import { decodeLatin1 } from '../keys/key-text.js';
import {
  canBeLockKey,
  isKubernetesKey,
  isPatroniInitializeKey,
  isReviewedPatroniKey,
  isStolonClusterData,
  isStolonKey,
  patroniPrefix,
} from './applications.js';

/** Each lease and each key takes a request to the running cluster, so this many take several seconds. */
export const leasedKeysMax = 10_000;
/** The size of a list of leased keys as JSON, with their digests. */
export const leasedKeyBytesMax = 2 * 1024 ** 2;

export interface SnapshotScanQuery {
  /** Keys to include in `digests` even if the snapshot has them without a lease. */
  readonly keys: string[];
  /** Patroni clusters to read even if the snapshot does not identify them. */
  readonly patroniPrefixes: string[];
}

export interface SnapshotScan {
  readonly digests: [key: string, digest: string][];
  /** False if `digests` exceeded a limit. */
  readonly isComplete: boolean;
  /** Sorted. Includes the prefixes in the query. */
  readonly patroniPrefixes: string[];
  readonly patroniValues: [key: string, value: string][];
  readonly stolonKeys: string[];
  readonly isKubernetes: boolean;
}

/** Reads the file once, or twice if there is a Patroni cluster. Throws BoltError if the file is corrupt. */
export async function scanSnapshot(readAt: ReadAt, query: SnapshotScanQuery): Promise<SnapshotScan> {
  const requested = new Set(query.keys);
  const prefixes = new Set(query.patroniPrefixes);
  const digests: SnapshotScan['digests'] = [];
  const stolonKeys: string[] = [];
  let digestBytes = 0;
  let isComplete = true;
  let isKubernetes = false;
  const isCompared = (key: string, lease: string): boolean =>
    requested.has(key) || (lease !== '0' && canBeLockKey(key));
  const select = (key: string, lease: string): boolean => {
    isKubernetes ||= isKubernetesKey(key);
    return isCompared(key, lease) || isPatroniInitializeKey(key) || isStolonKey(key);
  };
  for await (const stored of snapshotKeys(readAt, { ...prefixRange(new Uint8Array()), select })) {
    const key = decodeLatin1(stored.key);
    const value = decodeLatin1(stored.value);
    const prefix = patroniPrefix(key, value);
    if (prefix !== undefined) prefixes.add(prefix);
    if (isStolonClusterData(key, value)) stolonKeys.push(key);
    if (!isCompared(key, stored.lease)) continue;
    digestBytes += leasedKeyBytes(key);
    isComplete &&= digests.length < leasedKeysMax && digestBytes <= leasedKeyBytesMax;
    if (isComplete) digests.push([key, valueDigest(stored.value)]);
  }
  const patroniPrefixes = [...prefixes].sort();
  const patroniValues = await readPatroniValues(readAt, patroniPrefixes);
  return { digests, isComplete, patroniPrefixes, patroniValues, stolonKeys, isKubernetes };
}

export function valueDigest(value: Uint8Array): string {
  return createHash('sha256').update(value).digest('base64');
}

/** The share of {@link leasedKeyBytesMax} that a key takes. */
export function leasedKeyBytes(key: string): number {
  return Buffer.byteLength(JSON.stringify(key)) + 50;
}

async function readPatroniValues(readAt: ReadAt, prefixes: readonly string[]): Promise<[string, string][]> {
  const values: [string, string][] = [];
  if (prefixes.length === 0) return values;
  const select = (key: string): boolean =>
    prefixes.some((prefix) => key.startsWith(prefix) && isReviewedPatroniKey(key.slice(prefix.length)));
  for await (const { key, value } of snapshotKeys(readAt, { ...prefixRange(new Uint8Array()), select }))
    values.push([decodeLatin1(key), decodeLatin1(value)]);
  return values;
}
