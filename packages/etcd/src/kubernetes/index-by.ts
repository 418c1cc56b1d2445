/** Like `Map.groupBy`, but lists each item under any number of keys. */
export function indexBy<T, Key>(items: Iterable<T>, keysOf: (item: T) => readonly Key[]): Map<Key, T[]> {
  const index = new Map<Key, T[]>();
  for (const item of items) for (const key of keysOf(item)) index.getOrInsert(key, []).push(item);
  return index;
}
