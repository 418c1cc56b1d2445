/** Locates etcd data that was quarantined by a cluster operation such as a restore. */
import { join } from 'node:path';
import type { MemberSpec, OperationView } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { quarantinePaths, readWal } from './data-dir.js';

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
    const wal = await readWal(files, join(path, 'member', 'wal')).catch(() => undefined);
    const ids = wal?.kind === 'present' ? wal : { clusterId: null, memberId: null };
    return { path, clusterId: ids.clusterId, memberId: ids.memberId };
  }
  return null;
}
