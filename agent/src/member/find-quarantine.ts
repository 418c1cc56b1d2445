/** Locates the data that an operation has quarantined. */
import { join } from 'node:path';
import type { MemberSpec, OperationView } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { quarantinePaths, readWal } from './data-dir.js';

/** What this operation has moved aside on this node. */
export async function findQuarantine(
  { files }: Pick<AgentHost, 'files'>,
  { etcd: { dataDir } }: Pick<MemberSpec, 'etcd'>,
  operation: string,
): Promise<OperationView['quarantine']> {
  const { sibling, inside } = quarantinePaths(dataDir, operation);
  for (const path of [sibling, inside]) {
    if ((await files.stat(path)).kind !== 'directory') continue;
    // Where there is none, nothing of etcd's was moved here, or it was put back.
    if (!(await files.exists(join(path, 'member')))) continue;
    const wal = await readWal(files, join(path, 'member', 'wal')).catch(() => undefined);
    const ids = wal?.kind === 'present' ? wal : { clusterId: null, memberId: null };
    return { path, clusterId: ids.clusterId, memberId: ids.memberId };
  }
  return null;
}
