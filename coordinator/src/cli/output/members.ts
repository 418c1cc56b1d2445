/** Formats the cluster members as a table. */
import { sizeText } from '@etcd-agent/protocol';
import type { MemberRow } from '../../cluster/status/members.js';
import { table } from './table.js';

export function memberTable(rows: readonly MemberRow[]): string {
  return table(
    ['NAME', 'ID', 'ROLE', 'HEALTH', 'VERSION', 'CLIENT URL', 'DB SIZE', 'RAFT INDEX', 'RAFT TERM'],
    rows.map((row) => [
      row.name,
      row.id,
      row.isLeader ? 'leader' : row.role,
      row.health,
      row.version,
      row.clientURLs.join(','),
      row.dbSize === null ? '' : sizeText(row.dbSize),
      row.raftIndex,
      row.raftTerm,
    ]),
  );
}
