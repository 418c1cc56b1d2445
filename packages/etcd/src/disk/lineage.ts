/** Finds out which cluster a database is from. The database stores no cluster ID, but that ID is a hash of member IDs. */
import { clusterIdOf, memberId } from '../ids.js';
import { BoltFile, type ReadAt } from './bolt.js';
import { readAuthTables } from './stored-auth.js';

export interface Lineage {
  /** The current and the removed members, which include those that founded the cluster. */
  readonly memberIds: readonly string[];
  readonly authRevision: string;
}

const foundersMax = 9;
/** About half a second. That covers every choice among 16 IDs, and every choice of three among 80. */
const attemptsMax = 100_000;

/** Throws BoltError if the file is corrupt. */
export async function readLineage(readAt: ReadAt): Promise<Lineage> {
  const file = await BoltFile.open(readAt);
  const memberIds = new Set<string>();
  for (const name of ['members', 'members_removed']) {
    const bucket = await file.bucket(name);
    if (bucket === undefined) continue;
    for await (const { key } of file.entries(bucket)) {
      const id = Buffer.from(key).toString('latin1');
      if (/^[0-9a-f]{1,16}$/.test(id)) memberIds.add(memberId(id));
    }
  }
  return { memberIds: [...memberIds], authRevision: String((await readAuthTables(readAt)).revision) };
}

/** Whether some of the members founded one of the clusters. Returns undefined if there are too many members to tell. */
export function hasFounded(memberIds: readonly string[], clusterIds: readonly string[]): boolean | undefined {
  const ids = memberIds.map(memberId);
  let attempts = 0;
  for (let size = 1; size <= foundersMax; size++)
    for (const founders of combinations(ids, size)) {
      if (clusterIds.includes(clusterIdOf(founders))) return true;
      attempts += 1;
      if (attempts === attemptsMax) return undefined;
    }
  return false;
}

function* combinations<T>(items: readonly T[], size: number): Generator<T[]> {
  if (size === 0) {
    yield [];
    return;
  }
  for (const [at, item] of items.entries())
    for (const rest of combinations(items.slice(at + 1), size - 1)) yield [item, ...rest];
}
