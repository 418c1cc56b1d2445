/**
 * Iterates over a key range page by page. Only one page is held in memory.
 *
 * Even for a single page, etcd scans its index over the entire requested range, blocking writes for about 100 ms per
 * million keys. Each request therefore asks for a small range (a "window") that should hold only a few pages. The window
 * size is estimated from the density of the keys already read. A bad estimate slows the scan but never skips keys.
 */

import type { KeyMetadata, KeyPage } from '../../keys/key-client.js';
import { compareKeys, type KeyRange, keyAfter } from '../../keys/key-range.js';
import { EtcdError } from '../admin.js';

/** Maximum response size for one page. A page of this size holds a few thousand keys of typical length. */
export const pageBytesMax = 4 * 1024 * 1024;

interface Pager<Key> {
  page(range: KeyRange, limit: number, revision: string): Promise<KeyPage<Key>>;
}

export interface WalkKeysOptions<Key = KeyMetadata> {
  readonly range: KeyRange;
  /** Returns the page size. Called before each request. */
  readonly limit: () => number;
  /**
   * The revision to read at, or "0" for the latest. If this revision has been compacted, reads fail with a `compacted`
   * error.
   */
  readonly revision: string;
  readonly call: <T>(run: (client: Pager<Key>) => Promise<T>) => Promise<T>;
}

/** Yields non-empty pages in key order. */
export async function* walkKeys<Key extends Pick<KeyMetadata, 'key'> = KeyMetadata>({
  range,
  limit,
  revision,
  call,
}: WalkKeysOptions<Key>): AsyncGenerator<KeyPage<Key>> {
  let from = range.from;
  let stride: Stride | undefined;
  let most = Number.POSITIVE_INFINITY;
  for (;;) {
    const window = windowAt(from, range, stride);
    const pageLimit = Math.max(1, Math.min(limit(), most));
    const page = await smallerIfTooLarge(() => call((client) => client.page(window, pageLimit, revision)));
    if (page === 'tooLarge') {
      if (pageLimit === 1) throw new EtcdError('tooLarge', '', `a key is longer than ${pageBytesMax} bytes`);
      most = Math.floor(pageLimit / 2);
      continue;
    }
    most *= 2;
    if (page.keys.length > 0) yield page;
    stride = nextStride(stride, page, pageLimit);
    if (page.count > page.keys.length) from = keyAfter(page.keys.at(-1)!.key);
    else if (window.end === range.end || window.end === 'toLast') return;
    else from = window.end;
  }
}

async function smallerIfTooLarge<Page>(read: () => Promise<Page>): Promise<Page | 'tooLarge'> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof EtcdError && error.kind === 'tooLarge') return 'tooLarge';
    throw error;
  }
}

/**
 * The width of the key range to request: the distance from `first` to `last` (the first and last keys of a page),
 * multiplied by `times`.
 */
interface Stride {
  readonly first: Uint8Array;
  readonly last: Uint8Array;
  readonly times: bigint;
}

/** If a requested key range holds more than this many pages of keys, the next request uses a narrower range. */
const pagesMax = 8;
const timesAtFirst = 4n;

/**
 * Estimates the width of the next key range to request. `previous` is the previous estimate, or undefined if the previous
 * request covered the entire range (the first request always does).
 */
function nextStride(
  previous: Stride | undefined,
  page: { readonly keys: readonly { readonly key: Uint8Array }[]; readonly count: number },
  limit: number,
): Stride | undefined {
  const { keys, count } = page;
  const first = keys[0]?.key;
  const last = keys.at(-1)?.key;
  const isFull = keys.length === limit || count > keys.length;
  if (first !== undefined && last !== undefined && (isFull || previous === undefined)) {
    const wasTooWide = previous !== undefined && count > pagesMax * limit;
    return { first, last, times: wasTooWide && previous.times <= timesAtFirst ? 1n : timesAtFirst };
  }
  if (previous === undefined || keys.length * 2 >= limit) return previous;
  // If the request returned no keys, the next key may be arbitrarily far away, so widen the range quickly by squaring
  // the multiplier.
  const times = keys.length === 0 ? previous.times * previous.times * 4n : previous.times * 2n;
  return { ...previous, times };
}

/**
 * Returns the key range for the next request, starting at `from`. The result always has a nonzero width and never
 * extends past the end of the scan.
 */
function windowAt(from: Uint8Array, { end }: Pick<KeyRange, 'end'>, stride: Stride | undefined): KeyRange {
  if (stride === undefined) return { from, end };
  // Convert the keys to integers so that they can be subtracted. Use only their common prefix and the next eight bytes.
  const length = commonLength(stride.first, stride.last) + 8;
  const width = numberOf(stride.last, length) - numberOf(stride.first, length);
  const upperBound = numberOf(from, length) + (width > 0n ? width : 1n) * stride.times;
  if (upperBound >= 1n << BigInt(8 * length)) return { from, end };
  const guess = Buffer.from(upperBound.toString(16).padStart(2 * length, '0'), 'hex');
  return { from, end: end !== 'toLast' && compareKeys(guess, end) >= 0 ? end : guess };
}

function commonLength(a: Uint8Array, b: Uint8Array): number {
  const differs = a.findIndex((byte, at) => byte !== b[at]);
  return differs === -1 ? a.length : differs;
}

function numberOf(key: Uint8Array, length: number): bigint {
  const padded = Buffer.alloc(length);
  padded.set(key.subarray(0, length));
  return BigInt(`0x${padded.toString('hex')}`);
}
