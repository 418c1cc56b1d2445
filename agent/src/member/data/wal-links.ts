/**
 * The layout of a member whose WAL is on a separate disk (`walDir`):
 *
 *     <walDir>/etcd-wal-<uuid>/wal     the WAL; its parent is called the WAL home
 *     <dataDir>/member/wal             a symlink to that WAL
 *     <dataDir>/member/wal-parent      a symlink to the home, or to `.` once the WAL exists
 *
 * etcd and the agent reach the WAL only through the data directory, and a home is never reused. A WAL therefore cannot
 * be started without its own data directory, and one rename quarantines or restores both.
 *
 * etcd creates a WAL by renaming `wal.tmp` to `wal`, which would replace the `wal` symlink. For that reason,
 * ETCD_WAL_DIR is `member/wal-parent/wal`.
 */
import { basename, dirname, join } from 'node:path';
import { type FileOwner, type Files, isSafeLinkTarget } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';

export type MemberDirectories = Pick<MemberSpec['etcd'], 'dataDir' | 'walDir'>;

export const walParentName = 'wal-parent';

export function walPathOf(dataDir: string): string {
  return join(dataDir, 'member', 'wal');
}

/** Returns the `walDir` setting for etcd.conf and the unit, or no setting if etcd's default applies. */
export function etcdWalSetting({ dataDir, walDir }: MemberDirectories): { readonly walDir?: string } {
  return walDir === undefined ? {} : { walDir: join(dataDir, 'member', walParentName, 'wal') };
}

export function newWalParentDir({ chance }: Pick<AgentHost, 'chance'>, walDir: string): string {
  return join(walDir, `etcd-wal-${chance.uuid()}`);
}

/** Whether the agent generated this path. The agent deletes no other directory on a WAL disk. */
export function isWalParentDir(path: string): boolean {
  return /^\/.*\/etcd-wal-[0-9a-f-]{36}$/.test(path);
}

/** Returns the WAL home that `link` points into, which may not exist. Returns undefined for any other entry. */
export async function linkedWalParentDir(files: Files, link: string): Promise<string | undefined> {
  const target = await files.readLink(link);
  return target !== undefined && basename(target) === 'wal' && isWalParentDir(dirname(target))
    ? dirname(target)
    : undefined;
}

/** Like `linkedWalParentDir`, for deleting a home or changing its owner. Ignores the etcd user's link to another user's home. */
export async function modifiableWalParentDir(files: Files, link: string): Promise<string | undefined> {
  const home = await linkedWalParentDir(files, link);
  return home !== undefined && (await isSafeLinkTarget(link, home)) ? home : undefined;
}

/** Returns the WAL home of a live or quarantined data directory, if it has one. */
export function walParentDirOf(files: Files, dataDir: string): Promise<string | undefined> {
  return linkedWalParentDir(files, walPathOf(dataDir));
}

/** Returns the disk usage of a data directory, including a WAL on a separate disk. */
export async function usedBytesWithWal(files: Files, dataDir: string): Promise<number> {
  const home = await walParentDirOf(files, dataDir);
  return (await files.usedBytes(dataDir)) + (home === undefined ? 0 : await files.usedBytes(home));
}

/** Prepares a data directory without a WAL for etcd's first start. Safe to repeat. */
export async function linkNewWal(
  host: Pick<AgentHost, 'files' | 'chance'>,
  { dataDir, walDir }: MemberDirectories,
  owner: FileOwner | undefined,
): Promise<void> {
  const { files } = host;
  const linked = await walParentDirOf(files, dataDir);
  if (walDir === undefined) {
    if (linked !== undefined) await files.remove(walPathOf(dataDir));
    return;
  }
  const reusable = await modifiableWalParentDir(files, walPathOf(dataDir));
  const home =
    reusable !== undefined && dirname(reusable) === walDir ? reusable : newWalParentDir(host, walDir);
  const options = { mode: 0o700, ...(owner && { owner }) };
  await files.makeDirectory(join(dataDir, 'member'), options);
  await files.writeLink(walPathOf(dataDir), join(home, 'wal'));
  await files.writeLink(join(dataDir, 'member', walParentName), home);
  await files.makeDirectory(home, options);
}

/**
 * Ensures that ETCD_WAL_DIR leads to the member's existing WAL. It does not yet if `walDir` was set after the member
 * was created, or if older data was moved back from quarantine.
 */
export async function linkExistingWal(files: Files, directories: MemberDirectories): Promise<void> {
  const { walDir: configured } = etcdWalSetting(directories);
  if (configured === undefined) return;
  const [wal, resolved] = await Promise.all([
    files.stat(walPathOf(directories.dataDir)),
    files.stat(configured),
  ]);
  if (wal.kind !== 'directory') return;
  if (resolved.kind !== 'directory' || resolved.dev !== wal.dev || resolved.ino !== wal.ino)
    await files.writeLink(dirname(configured), '.');
}
