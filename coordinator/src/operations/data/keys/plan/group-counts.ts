/**
 * Groups keys by their leading path segments and counts the keys in each group. Uses bounded memory and performs no
 * I/O.
 */

/**
 * Maximum number of key groups. Each group uses a few hundred bytes, and every key without a slash forms its own group,
 * so memory use would otherwise be unbounded.
 */
const groupsMax = 10_000;
const slash = 0x2f;

/**
 * Returns the key's first `depth` path segments, or the whole key if it has fewer segments than that. A leading slash
 * does not count as a separator.
 */
export function keyGroupOf(key: Uint8Array, depth: number): Uint8Array {
  let at = key[0] === slash ? 1 : 0;
  for (let segment = 0; segment < depth; segment += 1) {
    const next = key.indexOf(slash, at);
    if (next === -1) return key;
    at = next + 1;
  }
  return key.subarray(0, at - 1);
}

/** Counts the path segments in a prefix, so that `data list` can default to grouping keys one level below it. */
export function countPathSegments(prefix: Uint8Array): number {
  return (
    prefix.filter((byte, at) => byte === slash && at > 0).length +
    (prefix.at(-1) === slash || prefix.length === 0 ? 0 : 1)
  );
}

export interface KeyGroupCount {
  readonly group: Uint8Array;
  readonly keys: number;
}

export class KeyGroupCounter {
  private readonly counts = new Map<string, number>();
  /** The groups that are also the name of a key. */
  private readonly wholeKeys = new Set<string>();
  private beyond = 0;

  constructor(private readonly depth: number) {}

  add(key: Uint8Array): void {
    // latin1 maps each byte to one character, so distinct byte sequences yield distinct strings.
    const group = Buffer.from(keyGroupOf(key, this.depth)).toString('latin1');
    const before = this.counts.get(group);
    if (before === undefined && this.counts.size >= groupsMax) {
      this.beyond += 1;
      return;
    }
    this.counts.set(group, (before ?? 0) + 1);
    if (group.length === key.length) this.wholeKeys.add(group);
  }

  /** The key count for each group, sorted by group name in byte order. */
  get groups(): readonly KeyGroupCount[] {
    return [...this.counts]
      .map(([group, keys]) => ({ group: Buffer.from(group, 'latin1'), keys }))
      .sort((a, b) => Buffer.compare(a.group, b.group));
  }

  /** Like `groups`, but with the final slash, without which `/db1` also matches `/db10`. A whole key has its own entry. */
  get prefixes(): readonly KeyGroupCount[] {
    return this.groups.flatMap(({ group, keys }) => {
      const whole = this.wholeKeys.has(Buffer.from(group).toString('latin1')) ? 1 : 0;
      return [
        { group, keys: whole },
        { group: Buffer.concat([group, Buffer.of(slash)]), keys: keys - whole },
      ].filter((each) => each.keys > 0);
    });
  }

  /** The number of keys left ungrouped because the group limit was reached. */
  get beyondGroups(): number {
    return this.beyond;
  }
}
