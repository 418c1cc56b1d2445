/**
 * Moves the WAL of a stopped member to the configured `walDir`, or back into the data directory (see wal-links.ts).
 * The copy is staged as `member/wal.next`. The original becomes `member/wal.previous`, and is deleted only after the
 * copy has been synced and has replaced it.
 */
import { constants, copyFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isWalSegment } from '@etcd-agent/etcd';
import {
  chownAndSyncTree,
  type FileOwner,
  type Files,
  withSymlinkSafeEntry,
  withSymlinkSafeTarget,
} from '@etcd-agent/platform';
import type { AgentHost } from '../../host/agent-host.js';
import {
  type MemberDirectories,
  modifiableWalParentDir,
  newWalParentDir,
  walParentDirOf,
  walParentName,
  walPathOf,
} from './wal-links.js';

/** Whether the member has a WAL that is not in the configured location. */
export async function isWalMisplaced(files: Files, { dataDir, walDir }: MemberDirectories): Promise<boolean> {
  const home = await walParentDirOf(files, dataDir);
  if ((home && dirname(home)) === walDir) return false;
  // An adopted member keeps its original WAL directory, which has no home.
  const adopted = await files.readLink(walPathOf(dataDir));
  if (adopted !== undefined && dirname(adopted) === walDir) return false;
  return (await files.stat(walPathOf(dataDir))).kind === 'directory';
}

/** Moves the WAL if it is misplaced. etcd must not be running. On failure, the WAL stays where it was. */
export async function moveWal(
  host: Pick<AgentHost, 'files' | 'chance'>,
  directories: MemberDirectories,
  owner: FileOwner | undefined,
): Promise<void> {
  const { files } = host;
  const { dataDir, walDir } = directories;
  await cleanUpWalMove(files, dataDir);
  if (!(await isWalMisplaced(files, directories))) return;
  const { wal, next, previous } = pathsOf(dataDir);
  const home = walDir === undefined ? undefined : newWalParentDir(host, walDir);
  const copy = home === undefined ? next : join(home, 'wal');
  try {
    // Create the link first, so that the cleanup can find a partial copy.
    if (home !== undefined) {
      await files.writeLink(next, copy);
      await files.makeDirectory(home, { mode: 0o700 });
    }
    await files.makeDirectory(copy, { mode: 0o700 });
    for (const name of (await files.list(wal)).filter(isWalSegment))
      await copySegment(join(wal, name), join(copy, name));
    await chownAndSyncTree(home ?? copy, owner);
    await files.writeLink(join(dirname(wal), walParentName), '.');
    await files.move(wal, previous);
    await files.move(next, wal);
  } finally {
    await cleanUpWalMove(files, dataDir);
  }
}

/** Rolls back a move that was interrupted before the copy was in place, and deletes whichever copy is unused. */
export async function cleanUpWalMove(files: Files, dataDir: string): Promise<void> {
  const { wal, next, previous } = pathsOf(dataDir);
  if ((await files.exists(previous)) && !(await files.exists(wal))) await files.move(previous, wal);
  for (const unused of [next, previous]) {
    if (!(await files.exists(unused))) continue;
    const home = await modifiableWalParentDir(files, unused);
    // An interrupted rename of a symlink leaves both names, so this link can point to the live WAL.
    if (home !== undefined && home !== (await walParentDirOf(files, dataDir))) await files.removeTree(home);
    await files.removeTree(unused);
    // An operator's files stay, but the next move needs the name.
    const rest = await files.stat(unused);
    if (rest.kind === 'directory') await files.move(unused, `${wal}.kept-${rest.ino}`);
  }
}

/** The etcd user receives the copy, so the source must not be a symlink to another user's file. */
function copySegment(from: string, to: string): Promise<void> {
  return withSymlinkSafeTarget(from, (source) =>
    withSymlinkSafeEntry(to, (copy) => copyFile(source, copy, constants.COPYFILE_EXCL)),
  );
}

function pathsOf(dataDir: string) {
  const wal = walPathOf(dataDir);
  return { wal, next: `${wal}.next`, previous: `${wal}.previous` };
}
