/**
 * Pure helpers for etcd key ranges, which are half-open and ordered bytewise. Includes prefix ranges and range
 * subtraction, and defines the key prefix reserved for etcd-agent.
 */

/** A range of keys. `from` is inclusive and `end` is exclusive; `toLast` means there is no upper bound. */
export interface KeyRange {
  readonly from: Uint8Array;
  readonly end: Uint8Array | 'toLast';
}

/** The prefix of all keys that etcd-agent writes. These keys are temporary. */
export const agentKeyPrefix = '/etcd-agent/';

/** The range of all keys that start with `prefix`. An empty prefix matches every key. */
export function prefixRange(prefix: Uint8Array): KeyRange {
  // etcd does not allow an empty key, so the lowest key is a single zero byte.
  const from = prefix.length === 0 ? Uint8Array.of(0) : prefix;
  // To get the range end, increment the last byte that is not 0xff and drop the bytes after it.
  const last = prefix.findLastIndex((byte) => byte !== 0xff);
  if (last === -1) return { from, end: 'toLast' };
  const end = Uint8Array.from(prefix.subarray(0, last + 1));
  end[last]! += 1;
  return { from, end };
}

/** The range that contains only `key`. */
export function singleKeyRange(key: Uint8Array): KeyRange {
  return { from: key, end: keyAfter(key) };
}

/**
 * Returns the `range_end` of a request, which is never empty: some etcd releases read an empty field as "all later keys",
 * and others as "only the first key". One zero byte means "no upper bound".
 */
export function wireRangeEnd({ from, end }: KeyRange): Uint8Array {
  if (end === 'toLast') return Uint8Array.of(0);
  return end.length === 0 ? keyAfter(from) : end;
}

/** Returns the smallest key greater than `key`. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/** Compares bytewise, matching etcd's sort order. */
export function compareKeys(a: Uint8Array, b: Uint8Array): number {
  return Buffer.compare(a, b);
}

export function isInRange(key: Uint8Array, { from, end }: KeyRange): boolean {
  return compareKeys(key, from) >= 0 && isBelow(key, end);
}

/** Sorts the ranges, merges overlapping or adjacent ones, and excludes etcd-agent's own keys. */
export function applicationKeyRanges(ranges: readonly KeyRange[]): KeyRange[] {
  const own = prefixRange(Buffer.from(agentKeyPrefix));
  return merged(ranges).flatMap((range) => without(range, own));
}

function merged(ranges: readonly KeyRange[]): KeyRange[] {
  const all: KeyRange[] = [];
  for (const range of [...ranges].sort((a, b) => compareKeys(a.from, b.from))) {
    const last = all.at(-1);
    const meets = last !== undefined && (last.end === 'toLast' || compareKeys(range.from, last.end) <= 0);
    if (meets) all[all.length - 1] = { from: last.from, end: higher(last.end, range.end) };
    else all.push(range);
  }
  return all;
}

function without(range: KeyRange, hole: KeyRange): KeyRange[] {
  const before = { from: range.from, end: lower(range.end, hole.from) };
  const rest = hole.end === 'toLast' ? [] : [{ from: later(range.from, hole.end), end: range.end }];
  return [before, ...rest].filter(({ from, end }) => isBelow(from, end));
}

function isBelow(key: Uint8Array, end: KeyRange['end']): boolean {
  return end === 'toLast' || compareKeys(key, end) < 0;
}

function higher(a: KeyRange['end'], b: KeyRange['end']): KeyRange['end'] {
  return a === 'toLast' || b === 'toLast' ? 'toLast' : later(a, b);
}

function lower(a: KeyRange['end'], b: Uint8Array): Uint8Array {
  return a === 'toLast' || compareKeys(a, b) > 0 ? b : a;
}

function later(a: Uint8Array, b: Uint8Array): Uint8Array {
  return compareKeys(a, b) >= 0 ? a : b;
}
