/**
 * Creates a snapshot from a member's current or quarantined data, in order to recover a cluster that has lost quorum.
 *
 * The database may lag behind the WAL, so a temporary single-member etcd replays the WAL on a copy of the data. Without
 * peers, there is no way to tell which entries were committed, so all of them are applied. No acknowledged write is
 * lost as long as this member's log is at least as up to date as the logs of a majority of the members.
 */
import { constants } from 'node:fs';
import { cp, open } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { BoltError, isWalSegment, lastTransaction, WalTailReader } from '@etcd-agent/etcd';
import { type Files, withSymlinkSafeTarget } from '@etcd-agent/platform';
import { Fault, type StoredSnapshot } from '@etcd-agent/protocol';
import { readWalEndPosition } from '../../heal/observe/local/local-facts.js';
import type { AgentHost } from '../../host/agent-host.js';
import { createLauncher } from '../../host/launcher.js';
import { inspectActiveBinary } from '../../member/binary/etcd-binary.js';
import { effectiveSpec } from '../../member/config/effective-spec.js';
import { fileBytes } from '../../member/data/file-systems.js';
import { databasePath } from '../../member/data/read-database.js';
import { walParentName } from '../../member/data/wal-links.js';
import type { SnapshotStore } from './snapshot-store.js';
import { startServingEtcd } from './start-serving-etcd.js';
import { streamSnapshot } from './stream-snapshot.js';
import { createCredentials, temporaryDataDir } from './temporary-etcd.js';
import { removeTestRestores, temporaryQuotaBytes } from './test-restore.js';

const chunkBytes = 1024 * 1024;
/** Extra disk space for the first segment of a new WAL, plus headroom for other programs. */
const spareBytes = 128 * 1024 ** 2;

/**
 * Creates a snapshot from the quarantined data directory at `aside`. On failure, removes any temporary files and throws
 * a Fault.
 */
export async function snapshotQuarantinedData(
  host: AgentHost,
  store: SnapshotStore,
  aside: string,
): Promise<StoredSnapshot> {
  // etcd takes a hole for the end of the WAL, so the snapshot would lack the later writes.
  const { hasHole, why } = await readWalEndPosition(host, aside);
  if (hasHole) throw new Fault('refused', `cannot use ${aside}: ${why}`);
  return replayCopy(host, store, aside, copyMemberData);
}

/** Like `snapshotQuarantinedData`, for the current data directory. Throws a `busy` Fault if etcd modifies the database. */
export async function snapshotMember(host: AgentHost, store: SnapshotStore): Promise<StoredSnapshot> {
  const spec = await effectiveSpec(host);
  if (spec === undefined)
    throw new Fault('refused', 'this node has not been configured yet', 'coordinator bootstrap');
  return replayCopy(host, store, spec.etcd.dataDir, (from, to) => copyIdleMember(host.files, from, to));
}

async function replayCopy(
  host: AgentHost,
  store: SnapshotStore,
  source: string,
  copy: (from: string, to: string) => Promise<void>,
): Promise<StoredSnapshot> {
  const { files, clock } = host;
  const binary = await inspectActiveBinary(host);
  if (binary.kind !== 'found') throw new Fault('failed', `no working etcd binary at ${binary.path}`);
  await store.prepare();
  const directory = store.testRestoreDir;
  await removeTestRestores(host, directory);
  const part = join(store.uploadDir, 'aside.part');
  try {
    await files.makeDirectory(directory, { mode: 0o700 });
    const dataDir = temporaryDataDir(directory);
    await copy(source, dataDir);
    await commitAll(files, join(dataDir, 'member', 'wal'));
    const credentials = await createCredentials(files, clock, directory);
    const etcdOptions = {
      launcher: await createLauncher(host),
      etcd: binary.path,
      name: 'aside',
      directory,
      quotaBytes: temporaryQuotaBytes,
    };
    const etcd = await startServingEtcd(
      host,
      { ...etcdOptions, extraFlags: ['--force-new-cluster'] },
      credentials,
    );
    try {
      await streamSnapshot({ endpoint: etcd.endpoint, ...credentials }, part);
    } finally {
      await etcd.kill();
    }
    const digest = await store.verify(part);
    const { sha256 } = digest;
    const known = await store.find(sha256);
    if (known !== undefined) return known;
    const name = `aside-${sha256.slice(0, 12)}.snapshot.db`;
    return await store.add(part, { name, at: clock.now().toISOString(), origin: 'received' }, sha256, digest);
  } finally {
    await files
      .remove(part)
      .catch((error: unknown) => host.log.warn({ err: error }, 'cannot remove the partial snapshot'));
    await files
      .removeTree(directory)
      .catch((error: unknown) =>
        host.log.warn({ err: error }, 'cannot remove the temporary copy of the data'),
      );
  }
}

/**
 * Copies a member's data directory and dereferences any symlinks. If the WAL were copied as a symlink, writing to the
 * copy would modify the original.
 */
export function copyMemberData(from: string, to: string): Promise<void> {
  // Use reflinks if the file system supports them.
  const mode = constants.COPYFILE_FICLONE;
  // This link leads to the same WAL, or back to the directory that is being copied.
  const filter = async (path: string): Promise<boolean> =>
    basename(path) !== walParentName && (await withSymlinkSafeTarget(path, async () => true));
  return cp(join(from, 'member'), join(to, 'member'), { recursive: true, dereference: true, mode, filter });
}

/** Copies a data directory that etcd may have open. The copy is consistent if etcd committed nothing in the meantime. */
async function copyIdleMember(files: Pick<Files, 'readRange'>, from: string, to: string): Promise<void> {
  const database = databasePath(from);
  const readAt = (offset: number, length: number) => files.readRange(database, offset, length);
  try {
    const before = await lastTransaction(readAt);
    await copyMemberData(from, to);
    if (before === (await lastTransaction(readAt))) return;
  } catch (error) {
    if (!(error instanceof BoltError)) throw error;
    throw new Fault('failed', `${database} is damaged: ${error.message}`);
  }
  throw new Fault(
    'busy',
    `cannot copy ${database}: etcd is still writing to it`,
    'Wait, then run the same command again.',
  );
}

/** Marks all WAL entries as committed. This modifies the WAL, so `walDir` must be a copy, never the original. */
async function commitAll(files: Files, walDir: string): Promise<void> {
  const segments = (await files.list(walDir)).filter(isWalSegment).slice(-2);
  const reader = new WalTailReader();
  for (const [at, name] of segments.entries()) {
    if (at > 0) reader.nextSegment();
    for (let offset = 0; ; offset += chunkBytes) {
      const chunk = await files.readRange(join(walDir, name), offset, chunkBytes);
      if (chunk.length > 0) reader.feed(chunk);
      if (chunk.length < chunkBytes) break;
    }
  }
  const commit = reader.commitOfAll();
  if (commit === undefined) throw new Fault('refused', "cannot read the member's entire WAL");
  const newest = await open(join(walDir, segments.at(-1)!), 'r+');
  try {
    await newest.truncate(commit.offset);
    await newest.write(commit.bytes, 0, commit.bytes.length, commit.offset);
  } finally {
    await newest.close();
  }
}

/** Returns the disk space for both a copy of a member's data and its snapshot. */
export async function memberCopyBytes(files: Files, dataDir: string): Promise<number> {
  const member = join(dataDir, 'member');
  let copied = 0;
  for (const part of ['snap', 'wal'])
    for (const name of await files.list(join(member, part))) {
      const status = await files.stat(join(member, part, name));
      if (status.kind === 'file') copied += status.size;
    }
  return copied + (await fileBytes(files, databasePath(dataDir))) + spareBytes;
}
