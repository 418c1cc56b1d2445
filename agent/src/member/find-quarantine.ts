/** Locates the data that an operation has quarantined. */
import { join } from 'node:path';
import type { MemberSpec, OperationView } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { quarantinePaths, readWal } from './data-dir.js';

/** Returns the path and IDs of the data that an operation quarantined on this node, or null if there is none. */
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
