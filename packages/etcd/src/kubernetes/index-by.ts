/** Lists each item under every key that `keysOf` returns for it. */
export function indexBy<T, Key>(items: Iterable<T>, keysOf: (item: T) => readonly Key[]): Map<Key, T[]> {
  const index = new Map<Key, T[]>();
  for (const item of items)
    for (const key of keysOf(item)) {
      if (!index.has(key)) index.set(key, []);
      index.get(key)!.push(item);
    }
  return index;
}
