/**
 * Narrows the key range of each page request. To return one page, etcd scans the index for the entire requested range,
 * which blocks writes for about 100 ms per million keys. Each request therefore covers a window of only a few pages,
 * estimated from the density of the previous keys. A bad estimate costs time but never skips a key.
 */
import { compareKeys, type KeyRange } from '@etcd-agent/etcd';

/** The window width: the distance between a page's first and last key, multiplied by `times`. */
export interface Stride {
  readonly first: Uint8Array;
  readonly last: Uint8Array;
  readonly times: bigint;
}

/** The key window is narrowed if it contains more than this many pages. */
const pagesMax = 8;
const timesAtFirst = 4n;

/** Estimates the next window width. `former` is undefined for the first page, whose window is the entire range. */
export function nextStride(
  former: Stride | undefined,
  page: { readonly keys: readonly { readonly key: Uint8Array }[]; readonly count: number },
  limit: number,
): Stride | undefined {
  const { keys, count } = page;
  const [first, last] = [keys[0]?.key, keys.at(-1)?.key];
  const isFull = keys.length === limit || count > keys.length;
  if (first !== undefined && last !== undefined && (isFull || former === undefined)) {
    const wasTooWide = former !== undefined && count > pagesMax * limit;
    return { first, last, times: wasTooWide && former.times <= timesAtFirst ? 1n : timesAtFirst };
  }
  if (former === undefined || keys.length * 2 >= limit) return former;
  // Gaps between keys can be arbitrarily large, so square the multiplier after an empty window.
  const times = keys.length === 0 ? former.times * former.times * 4n : former.times * 2n;
  return { ...former, times };
}

/** Returns the window starting at `from`. It always has a nonzero width and stays within the range. */
export function windowAt(
  from: Uint8Array,
  { end }: Pick<KeyRange, 'end'>,
  stride: Stride | undefined,
): KeyRange {
  if (stride === undefined) return { from, end };
  // Treat the keys as integers, using only their common prefix and the next eight bytes.
  const length = commonLength(stride.first, stride.last) + 8;
  const width = numberOf(stride.last, length) - numberOf(stride.first, length);
  const reach = numberOf(from, length) + (width > 0n ? width : 1n) * stride.times;
  if (reach >= 1n << BigInt(8 * length)) return { from, end };
  const guess = Buffer.from(reach.toString(16).padStart(2 * length, '0'), 'hex');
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
