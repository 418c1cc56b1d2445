/** Lists the keys of a result that a repair could not verify. */

import { open } from 'node:fs/promises';
import { formatKey, prefixRange, type salvage, snapshotKeys } from '@etcd-agent/etcd';
import { withFileReader } from '@etcd-agent/platform';
import type { Progress } from '../../../base/progress.js';

export interface UnverifiedKeys {
  readonly count: number;
  /** The lowest ones, escaped. */
  readonly keys: readonly string[];
}

const allKeys = prefixRange(new Uint8Array());
const shownKeysMax = 20;
const linesPerWrite = 1_000;

/** Writes all of them to `listFile`, one per line. A key that was written again after its fill is not among them. */
export async function listUnverifiedKeys(
  file: string,
  fills: readonly salvage.Fill[],
  listFile: string,
  progress: Progress,
): Promise<UnverifiedKeys> {
  const ranges = fills.filter(({ isUnverified }) => isUnverified);
  if (ranges.length === 0) return { count: 0, keys: [] };
  return progress.phase('Listing the unverified keys', () => listKeysIn(ranges, file, listFile));
}

async function listKeysIn(
  ranges: readonly salvage.Fill[],
  file: string,
  listFile: string,
): Promise<UnverifiedKeys> {
  let at = 0;
  // Each scan passes the records in ascending order.
  const select = (_key: string, _lease: string, revision: bigint): boolean => {
    if (revision <= (ranges[at - 1]?.last ?? 0)) at = 0;
    while (at < ranges.length && ranges[at]!.last < revision) at += 1;
    return at < ranges.length && ranges[at]!.first <= revision;
  };
  const list = await open(listFile, 'wx', 0o600);
  return withFileReader(file, async (readAt) => {
    const keys: string[] = [];
    const lines: string[] = [];
    let count = 0;
    for await (const stored of snapshotKeys(readAt, { ...allKeys, select })) {
      const key = formatKey(stored.key);
      count += 1;
      if (count <= shownKeysMax) keys.push(key);
      lines.push(`${key}\n`);
      if (lines.length === linesPerWrite) await list.appendFile(lines.splice(0).join(''));
    }
    await list.appendFile(lines.join(''));
    await list.sync();
    return { count, keys };
  }).finally(() => list.close());
}
