/**
 * Creates a snapshot by copying etcd's database file and appending the checksum that the snapshot API would add. This
 * works even when the API is unavailable, as it is when etcd has started without quorum and is not serving clients.
 *
 * bbolt never overwrites the pages of its latest transaction, so the copy is consistent as long as the transaction ID
 * does not change while the file is being copied.
 */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { BoltError, lastTransaction, type SnapshotDigestResult } from '@etcd-agent/etcd';
import { PartialFile } from '@etcd-agent/platform';
import { Fault, type StoredSnapshot } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { databasePath } from '../../member/data/read-database.js';
import type { SnapshotStore } from './snapshot-store.js';

/** Maximum number of copy attempts. Retries give a newly started etcd a few seconds to finish replaying its WAL. */
const triesMax = 5;
const retryMs = 1_000;
const chunkBytes = 1024 * 1024;
/** etcd finds the checksum only after a whole number of these blocks. */
const blockBytes = 512;

/**
 * Copies the database into the snapshot store. Throws a `busy` Fault if the database keeps changing, or a `failed`
 * Fault if it is corrupt.
 */
export async function copyDatabase(
  host: Pick<AgentHost, 'files' | 'clock' | 'database'>,
  store: SnapshotStore,
  dataDir: string,
): Promise<StoredSnapshot> {
  const { clock } = host;
  await store.prepare();
  const path = databasePath(dataDir);
  for (let tries = 0; tries < triesMax; tries += 1) {
    if (tries > 0) await clock.sleep(retryMs);
    const growing = await PartialFile.begin(join(store.uploadDir, 'database.part'));
    try {
      const digest = await copyOneTransaction(host, path, growing);
      if (digest === undefined) continue;
      await growing.sync();
      // Validate every page before relying on the copy.
      const verdict = await host.database.check(growing.part);
      if (verdict.kind === 'damaged' && verdict.hasBadBlock)
        throw new Fault(
          'failed',
          `cannot read ${growing.part}, the copy of the database: ${verdict.reason}`,
          'Repair the disk that holds the copy, then run the same command again.',
        );
      if (verdict.kind === 'damaged') throw new BoltError(verdict.reason);
      const { sha256 } = digest;
      const known = await store.find(sha256);
      if (known !== undefined) return known;
      const name = `database-${sha256.slice(0, 12)}.snapshot.db`;
      return await store.add(
        growing.part,
        { name, at: clock.now().toISOString(), origin: 'received' },
        sha256,
        digest,
      );
    } catch (error) {
      if (!(error instanceof BoltError)) throw error;
      throw new Fault(
        'failed',
        `${path} is damaged: ${error.message}`,
        'coordinator recover --from NODE\nif this is the only copy, copy the data directory to the coordinator, then: coordinator snapshot save FILE --data-dir DIR',
      );
    } finally {
      await growing.discard();
    }
  }
  throw new Fault(
    'busy',
    `cannot copy ${path}: etcd is still writing to it`,
    'Wait, then run the same command again.',
  );
}

/** Returns the digest of the copy, or undefined if the database changed meanwhile. */
async function copyOneTransaction(
  { files }: Pick<AgentHost, 'files'>,
  path: string,
  growing: PartialFile,
): Promise<SnapshotDigestResult | undefined> {
  const readAt = (offset: number, length: number) => files.readRange(path, offset, length);
  const before = await lastTransaction(readAt);
  const hash = createHash('sha256');
  let bytes = 0;
  for (;;) {
    const chunk = await readAt(bytes, chunkBytes);
    hash.update(chunk);
    await growing.append(chunk);
    bytes += chunk.length;
    if (chunk.length < chunkBytes) break;
  }
  const checksum = hash.copy().digest();
  await growing.append(checksum);
  if (before !== (await lastTransaction(readAt))) return undefined;
  const seal = bytes % blockBytes === 0 ? 'right' : 'wrong';
  return { bytes: bytes + checksum.length, sha256: hash.update(checksum).digest('hex'), seal };
}
