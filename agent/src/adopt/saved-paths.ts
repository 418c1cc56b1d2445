/**
 * Backs up files, symlinks, directory permissions and the ownership of etcd's data, and restores them exactly. Symlinks
 * inside etcd's directories are never followed.
 */
import { basename, dirname, join } from 'node:path';
import { type FileOwner, type Files, isOwnPath } from '@etcd-agent/platform';
import { Fault } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { adoptionBackupPath, type SavedPath, type TakeoverJournal } from './journal.js';
import type { AdoptionSystem } from './system.js';

type Host = Pick<AgentHost, 'files' | 'paths'>;

export async function savePath(host: Host, path: string): Promise<SavedPath> {
  const { files } = host;
  const [target, status] = await Promise.all([files.readLink(path), files.stat(path)]);
  if (target !== undefined && status.kind !== 'directory') return { kind: 'link', path, target };
  if (status.kind === 'missing') return { kind: 'absent', path };
  if (status.kind !== 'file' && status.kind !== 'directory')
    throw new Fault('refused', `cannot back up ${path}: it is inaccessible or is not a regular file`);
  if (status.kind === 'file') {
    await files.makeDirectory(dirname(adoptionBackupPath(host, path)), { mode: 0o700 });
    await files.writeAtomic(adoptionBackupPath(host, path), await bytesOf(files, path), { mode: 0o600 });
  }
  return { kind: status.kind, path, mode: status.mode, owner: { uid: status.uid, gid: status.gid } };
}

/** Safe to repeat. A directory that the agent created is kept if another program has added files to it. */
export async function restorePath(host: Host, saved: SavedPath): Promise<void> {
  const { files } = host;
  const { path } = saved;
  const [target, now] = await Promise.all([files.readLink(path), files.stat(path)]);
  if (saved.kind === 'absent') {
    if (now.kind !== 'directory' || now.link) await files.remove(path);
    else await files.removeIfEmpty(path);
    return;
  }
  if (!(await files.exists(dirname(path)))) await files.makeDirectory(dirname(path), { mode: 0o755 });
  if (saved.kind === 'link') return target === saved.target ? undefined : files.writeLink(path, saved.target);
  const { mode, owner } = saved;
  const isSame =
    now.kind === saved.kind && now.mode === mode && now.uid === owner.uid && now.gid === owner.gid;
  if (saved.kind === 'directory') {
    if (now.kind !== 'directory') await files.makeDirectory(path, { mode, owner });
    else if (!isSame) await files.setAccess(path, { mode, owner });
    return;
  }
  const bytes = await bytesOf(files, adoptionBackupPath(host, path));
  if (!isSame || target !== undefined || Buffer.compare(bytes, await bytesOf(files, path)) !== 0)
    await files.writeAtomic(path, bytes, { mode, owner });
}

async function bytesOf(files: Files, path: string): Promise<Uint8Array> {
  const status = await files.stat(path);
  return files.readRange(path, 0, status.kind === 'file' ? status.size : 0);
}

type Directories = Pick<TakeoverJournal, 'dataDir' | 'walDir'>;

/** Returns the owner of each path that belongs to etcd, parents first. Its directories may also hold other files. */
export async function dataOwners(
  files: Files,
  { dataDir, walDir }: Directories,
): Promise<Record<string, FileOwner>> {
  const owners: Record<string, FileOwner> = {};
  const visit = async (path: string, isRoot: boolean): Promise<void> => {
    // A separate WAL directory can have any name.
    const usualPath = dirname(path) === walDir ? join(dataDir, 'member', 'wal', basename(path)) : path;
    if (!isRoot && !isOwnPath(usualPath)) return;
    const status = await files.stat(path);
    if ((status.kind !== 'file' && status.kind !== 'directory') || (status.link && !isRoot)) return;
    owners[path] = { uid: status.uid, gid: status.gid };
    if (status.kind === 'directory' && path !== dataDir)
      for (const name of await files.list(path)) await visit(join(path, name), false);
  };
  for (const root of [dataDir, join(dataDir, 'member'), walDir]) await visit(root, true);
  return owners;
}

/** Gives each path the owner that `ownerOf` returns for it. etcd must be stopped. */
export async function chownData(
  files: Files,
  system: Pick<AdoptionSystem, 'chown'>,
  directories: Directories,
  ownerOf: (path: string) => FileOwner | undefined,
): Promise<void> {
  for (const [path, now] of Object.entries(await dataOwners(files, directories))) {
    const owner = ownerOf(path);
    if (owner !== undefined && (owner.uid !== now.uid || owner.gid !== now.gid))
      await system.chown(path, owner);
  }
}

/** A file that etcd created after the takeover gets the original owner of its directory. */
export function originalOwner(owners: TakeoverJournal['owners'], path: string): FileOwner | undefined {
  return owners[path] ?? (path === '/' ? undefined : originalOwner(owners, dirname(path)));
}
