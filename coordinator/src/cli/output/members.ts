/** The member table, and endpoint health in the format of etcdctl. */
import { formatBytes } from '@etcd-agent/protocol';
import type { ExitCodeName } from '../../base/failure.js';
import type { MemberState } from '../../cluster/members/plan/member-states.js';
import type { EndpointView } from '../../cluster/members/probe-members.js';
import type { MemberRow } from '../../cluster/status/members.js';
import { renderTable } from './table.js';

export function memberTable(
  rows: readonly MemberRow[],
  slow: readonly { readonly node: string }[] = [],
): string {
  return renderTable(
    ['NAME', 'ID', 'ROLE', 'HEALTH', 'VERSION', 'CLIENT URL', 'DB SIZE', 'RAFT INDEX', 'RAFT TERM'],
    rows.map((row) => [
      row.name,
      row.id,
      row.isLeader ? 'leader' : row.role,
      healthText(
        row.health,
        slow.some(({ node }) => node === row.name),
      ),
      row.version,
      row.clientURLs.join(','),
      row.dbSize === null ? '' : formatBytes(row.dbSize),
      row.raftIndex,
      row.raftTerm,
    ]),
  );
}

export function healthText(health: MemberRow['health'], isSlow: boolean): string {
  if (!isSlow) return health;
  return health === 'healthy' ? 'slow' : `${health}, slow`;
}

/** The format is exactly that of etcdctl, so that existing scripts can parse it. */
export function endpointHealthLine({ endpoint, health }: EndpointView): string {
  return health.kind === 'healthy'
    ? `${endpoint} is healthy: successfully committed proposal: took = ${formatGoDuration(health.tookMs)}`
    : `${endpoint} is unhealthy: failed to commit proposal: ${health.why}`;
}

/** Formats milliseconds as a Go duration with nanosecond precision: `3.852481ms`, `1.2s`, `1m1.5s`, `870.1µs`, `0s`. */
export function formatGoDuration(ms: number): string {
  const nanoseconds = Math.round(ms * 1e6);
  if (nanoseconds === 0) return '0s';
  const inUnit = (of: number) => String(Number((nanoseconds / of).toFixed(9)));
  if (nanoseconds < 1e3) return `${nanoseconds}ns`;
  if (nanoseconds < 1e6) return `${inUnit(1e3)}µs`;
  if (nanoseconds < 1e9) return `${inUnit(1e6)}ms`;
  const minutes = Math.floor(nanoseconds / 60e9);
  const seconds = String(Number(((nanoseconds - minutes * 60e9) / 1e9).toFixed(9)));
  return minutes === 0 ? `${seconds}s` : `${minutes}m${seconds}s`;
}

export function healthExitCode(members: readonly MemberState[]): ExitCodeName {
  if (members.every(({ healthy }) => healthy)) return 'ok';
  if (members.some(({ healthy, commits }) => healthy || commits)) return 'degraded';
  // If no member responds, the cluster may be healthy and only unreachable from this host.
  return members.some(({ responds }) => responds) ? 'noQuorum' : 'unreachable';
}
