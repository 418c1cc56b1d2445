/**
 * Moves etcd's data aside, and finds it again. Only `member` moves, in one rename. The data directory stays, because it
 * can be a mount point or hold other programs' files.
 */
import { basename, dirname, join } from 'node:path';
import { FileError, type Files, ignoreErrors } from '@etcd-agent/platform';
import { Fault, type MemberSpec, type OperationView } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { markIfShared, readWal } from './data-dir.js';

/**
 * Returns the quarantine's path, or null if there was nothing to move. Calls `beforeMove` with each destination that it
 * tries, so that the caller can record it in advance.
 */
export function quarantineDataDir(
  { files, clock }: Pick<AgentHost, 'files' | 'clock'>,
  dataDir: string,
  incarnationId: string,
  beforeMove: (to: string) => Promise<void> = async () => {},
): Promise<string | null> {
  const mark = `${clock.now().toISOString().replace(/[:.]/g, '')}-${incarnationId.slice(0, 8)}`;
  return moveToQuarantine(files, dataDir, mark, beforeMove);
}

/**
 * Returns the two possible locations for quarantined data: next to the data directory and inside it. `mark` is the
 * suffix of the directory name.
 */
export function quarantinePaths(dataDir: string, mark: string): { sibling: string; inside: string } {
  return {
    sibling: join(dirname(dataDir), `${basename(dataDir)}.quarantine-${mark}`),
    inside: join(dataDir, `.quarantine-${mark}`),
  };
}

/**
 * Like `quarantineDataDir`, but uses `mark` as the suffix of the destination's name. If the move is interrupted, call
 * this function again to complete it.
 */
export async function moveToQuarantine(
  files: Files,
  dataDir: string,
  mark: string,
  beforeMove: (to: string) => Promise<void> = async () => {},
): Promise<string | null> {
  const status = await files.stat(dataDir);
  if (status.kind === 'missing') return null;
  if (status.kind !== 'directory') throw new Fault('refused', `${dataDir} is not a directory`);
  await markIfShared(files, dataDir);
  const member = join(dataDir, 'member');
  if (!(await files.exists(member))) return null;
  const moveTo = async (quarantine: string): Promise<string> => {
    await beforeMove(quarantine);
    await files.makeDirectory(quarantine, { mode: 0o700, owner: { uid: status.uid, gid: status.gid } });
    await files.move(member, join(quarantine, 'member'));
    return quarantine;
  };
  const { sibling, inside } = quarantinePaths(dataDir, mark);
  const parent = await files.stat(dirname(dataDir));
  if (parent.kind !== 'directory' || parent.dev !== status.dev || status.link) return moveTo(inside);
  try {
    return await moveTo(sibling);
  } catch (error) {
    // A bind mount has its parent's device number, and the parent can be read-only.
    if (!(error instanceof FileError) || !['EXDEV', 'EROFS', 'EPERM', 'EACCES'].includes(error.code))
      throw error;
    await files.removeIfEmpty(sibling).catch(ignoreErrors(FileError));
    return moveTo(inside);
  }
}

/** Returns the reason if the data cannot be quarantined. Check this before a member is stopped or removed. */
export async function quarantineBlocker(files: Files, dataDir: string): Promise<string | undefined> {
  const why = await files.moveBlocker(join(dataDir, 'member'));
  return why === undefined ? undefined : `the data cannot be moved aside: ${why}`;
}

/**
 * Finds the etcd data that a given operation quarantined on this node. Returns its path, cluster ID and member ID, or
 * null if there is no such data.
 */
export async function findQuarantine(
  { files }: Pick<AgentHost, 'files'>,
  { etcd: { dataDir } }: Pick<MemberSpec, 'etcd'>,
  operation: string,
): Promise<OperationView['quarantine']> {
  const { sibling, inside } = quarantinePaths(dataDir, operation);
  for (const path of [sibling, inside]) {
    if ((await files.stat(path)).kind !== 'directory') continue;
    // If there is no `member` subdirectory, the etcd data was either never moved here or has since been moved back.
    if (!(await files.exists(join(path, 'member')))) continue;
    const wal = await readWal(files, join(path, 'member', 'wal')).catch(ignoreErrors(FileError));
    const ids = wal?.kind === 'present' ? wal : { clusterId: null, memberId: null };
    return { path, clusterId: ids.clusterId, memberId: ids.memberId };
  }
  return null;
}
