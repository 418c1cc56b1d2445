/** Checks a database that etcd has open, and that therefore cannot be read directly, through a temporary snapshot. */
import type { DatabaseFileOperations } from '../../host/agent-host.js';
import { streamSnapshot } from '../snapshots/stream-snapshot.js';

/** The copy may share a disk with etcd, which exits if it cannot allocate a WAL segment. */
const spareBytes = 256 * 1024 ** 2;

export const checkRunningDatabase: DatabaseFileOperations['checkRunning'] = async (
  host,
  connection,
  fileBytes,
) => {
  const { files, paths, database } = host;
  try {
    // The defragmentation needs space too, and begins even if this check is late.
    if ((await files.freeBytes(paths.stateDir)) < 2 * fileBytes + spareBytes)
      return { kind: 'unknown', reason: `${paths.stateDir} has no space for a temporary snapshot` };
    await streamSnapshot(connection, paths.checkedSnapshot);
    const verdict = await database.check(paths.checkedSnapshot);
    // etcd could read its own file, so the bad block is on the disk that holds the copy.
    if (verdict.kind === 'damaged' && verdict.hasBadBlock)
      return { kind: 'unknown', reason: `cannot read ${paths.checkedSnapshot}: ${verdict.reason}` };
    return verdict;
  } catch (error) {
    return { kind: 'unknown', reason: (error as Error).message };
  } finally {
    await files.remove(paths.checkedSnapshot).catch(() => {});
  }
};
