/** Compares the keys of the sound databases, because no check of a single file finds a changed value or a stale leaf. */

import { createHash } from 'node:crypto';
import { BoltError, prefixRange, readCompaction, snapshotKeys } from '@etcd-agent/etcd';
import { ignoreErrors, withFileReader } from '@etcd-agent/platform';
import type { PhaseReporter } from '../../../base/progress.js';
import type { FoundDatabase } from './plan/findings.js';

const votersMin = 3;

/** Adds a warning to each database that a majority contradicts. */
export async function withOutvoted(
  databases: readonly FoundDatabase[],
  report: PhaseReporter,
): Promise<readonly FoundDatabase[]> {
  const sound = databases.filter(({ damage, warnings }) => damage === null && warnings.length === 0);
  if (sound.length < votersMin) return databases;
  const revision = Math.min(...sound.flatMap(({ base }) => base?.revision ?? []));
  const hashes = new Map<FoundDatabase, string>();
  for (const database of sound) {
    const { scheduled, finished } = await withFileReader(database.file, readCompaction);
    if (Math.max(scheduled, finished) > revision) return databases;
    report.note(`comparing ${database.name}`);
    const hash = await hashKeys(database.file, revision).catch(ignoreErrors(BoltError));
    hashes.set(database, hash ?? `unreadable ${database.name}`);
  }
  const votes = [...hashes.values()];
  const majority = votes.find((hash) => votes.filter((each) => each === hash).length > votes.length / 2);
  const warnings = [`its keys at revision ${revision} differ from those of most other databases`];
  return databases.map((database) =>
    majority === undefined || (hashes.get(database) ?? majority) === majority
      ? database
      : { ...database, warnings },
  );
}

function hashKeys(file: string, revision: number): Promise<string> {
  return withFileReader(file, async (readAt) => {
    const hash = createHash('sha256');
    const range = { ...prefixRange(new Uint8Array()), revision: String(revision) };
    for await (const { key, value, lease } of snapshotKeys(readAt, range))
      hash.update(`${key.length} ${value.length} ${lease} `).update(key).update(value);
    return hash.digest('hex');
  });
}
