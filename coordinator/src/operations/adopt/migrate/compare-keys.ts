/** Compares two key-value stores at fixed revisions, holding one page of each in memory. */

import {
  decodeLatin1,
  type ForeignEtcdClient,
  formatKey,
  patroniPrefix,
  prefixRange,
  type RangePage,
  walkKeys,
} from '@etcd-agent/etcd';
import type { PhaseReporter } from '../../../base/progress.js';

export type KeyReader = Pick<ForeignEtcdClient, 'range'>;
type StoredKey = RangePage['keys'][number];

interface KeySpace {
  readonly reader: KeyReader;
  readonly revision: string;
}

/** The same key in both stores. At most one side is undefined. */
interface KeyPair {
  readonly left: StoredKey | undefined;
  readonly right: StoredKey | undefined;
}

type Difference = 'missing' | 'unexpected' | `different ${'value' | 'lease' | 'revision'}`;

export interface KeyspaceComparison {
  readonly keys: number;
  /** The number of keys that are attached to a lease. */
  readonly leasedKeys: number;
  /** The printable prefixes of the Patroni clusters in the source, whether or not they are running. */
  readonly patroniPrefixes: readonly string[];
  readonly differences: number;
  /** Descriptions of the first differences. They never contain values. */
  readonly examples: readonly string[];
}

const examplesMax = 10;
const keysPerReport = 50_000;
/** The page size adapts to the values, which range from a few bytes to megabytes. */
const pageBytes = 4 * 1024 ** 2;
const pageKeysFirst = 4;
/** The page size of Kubernetes clients. It bounds etcd's memory if large values follow small ones. */
const pageKeysMax = 500;

/** Throws EtcdError if either store cannot be read. */
export async function compareKeys(
  source: KeySpace,
  target: KeySpace,
  report: PhaseReporter,
): Promise<KeyspaceComparison> {
  const found = {
    keys: 0,
    leasedKeys: 0,
    patroniPrefixes: [] as string[],
    differences: 0,
    examples: [] as string[],
  };
  for await (const pair of joinKeyspaces(source, target)) {
    if (++found.keys % keysPerReport === 0) report.note(`${found.keys} keys`);
    if ((pair.left?.lease ?? '0') !== '0') found.leasedKeys += 1;
    if (pair.left !== undefined) found.patroniPrefixes.push(...patroniPrefixesOf(pair.left));
    const difference = keyPairDifference(pair);
    if (difference !== undefined && ++found.differences <= examplesMax)
      found.examples.push(`${printableKey(pair)}: ${difference}`);
  }
  return found;
}

/** Yields every key that exists in either store, in ascending order. */
export async function* joinKeyspaces(leftSpace: KeySpace, rightSpace: KeySpace): AsyncGenerator<KeyPair> {
  const lefts = scan(leftSpace);
  const rights = scan(rightSpace);
  let left = (await lefts.next()).value;
  let right = (await rights.next()).value;
  while (left !== undefined || right !== undefined) {
    const order = left === undefined ? 1 : right === undefined ? -1 : Buffer.compare(left.key, right.key);
    yield { left: order <= 0 ? left : undefined, right: order >= 0 ? right : undefined };
    if (order <= 0) left = (await lefts.next()).value;
    if (order >= 0) right = (await rights.next()).value;
  }
}

/** Returns how the right side differs from the left, or undefined if they are identical. */
export function keyPairDifference({ left, right }: KeyPair): Difference | undefined {
  if (left === undefined) return 'unexpected';
  if (right === undefined) return 'missing';
  if (Buffer.compare(left.value, right.value) !== 0) return 'different value';
  if (left.lease !== right.lease) return 'different lease';
  const fields = ['createRevision', 'modRevision', 'version'] as const;
  return fields.every((field) => left[field] === right[field]) ? undefined : 'different revision';
}

/** Returns the key as printable ASCII, with other bytes escaped as `\xNN`. */
export function printableKey({ left, right }: KeyPair): string {
  return Buffer.from((left ?? right)!.key)
    .toString('latin1', 0, 200)
    .replace(/[^ -[\]-~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
}

function patroniPrefixesOf({ key, value }: StoredKey): string[] {
  const name = decodeLatin1(key);
  const prefix = name.endsWith('/initialize') ? patroniPrefix(name, decodeLatin1(value)) : undefined;
  return prefix === undefined ? [] : [formatKey(Buffer.from(prefix, 'latin1'))];
}

async function* scan({ reader, revision }: KeySpace): AsyncGenerator<StoredKey, undefined> {
  let pageKeys = pageKeysFirst;
  const pages = walkKeys<StoredKey>({
    range: prefixRange(new Uint8Array()),
    revision,
    limit: () => pageKeys,
    call: (run) => run({ page: (range, limit) => reader.range({ ...range, limit, revision }) }),
  });
  for await (const { keys } of pages) {
    yield* keys;
    const bytes = keys.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    pageKeys = Math.min(pageKeys * 4, pageKeysMax, Math.ceil((keys.length * pageBytes) / bytes));
  }
}
