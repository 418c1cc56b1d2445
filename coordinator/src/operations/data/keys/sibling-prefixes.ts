/** Lists the paths that a prefix without a final slash matches, such as `/db1/` and `/db10/` for `/db1`. */
import { keyAfter, prefixRange } from '@etcd-agent/etcd';
import type { FailoverKeyClient } from './failover-key-client.js';
import { formatKey } from './key-text.js';
import { deletionRanges } from './plan/deletion-ranges.js';
import { isOwnPath, slash } from './plan/siblings.js';

/** Each takes two requests, and a prefix can match millions of keys that have no further slash. */
const siblingsMax = 20;

/** Returns the first siblings with their key counts, or nothing if the prefix matches only its own path. */
export async function findSiblingPrefixes(
  keyClient: FailoverKeyClient,
  prefix: Uint8Array,
): Promise<{ prefix: string; keys: number }[]> {
  if (prefix.at(-1) === slash) return [];
  const siblings: { prefix: string; keys: number }[] = [];
  for (const { from: start, end } of deletionRanges([prefix])) {
    let from = start;
    while (siblings.length < siblingsMax) {
      const key = (await keyClient.call((client) => client.page({ from, end }, 1, '0'))).keys[0]?.key;
      if (key === undefined) break;
      const path = key.subarray(0, key.indexOf(slash, prefix.length) + 1);
      if (path.length === 0) {
        siblings.push({ prefix: formatKey(key), keys: 1 });
        from = keyAfter(key);
      } else {
        const { count } = await keyClient.call((client) => client.count(prefixRange(path), '0'));
        siblings.push({ prefix: formatKey(path), keys: count });
        from = Buffer.concat([path.subarray(0, -1), Buffer.of(slash + 1)]);
      }
    }
  }
  const own = formatKey(prefix);
  return siblings.every((each) => isOwnPath(each.prefix, own)) ? [] : siblings;
}
