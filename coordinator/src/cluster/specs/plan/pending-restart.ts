/** Helpers for changes that take effect at the next etcd restart. */
import { minorOf, parseEtcdVersion } from '@etcd-agent/etcd';
import type { PendingRestart } from '@etcd-agent/protocol';

export function isRestartPending({ settings, trust, program }: PendingRestart): boolean {
  return settings.length > 0 || trust || program;
}

/** Summarizes the pending changes, for example `ETCD_SNAPSHOT_COUNT, the new etcd binary (3.5.30)`. */
export function pendingRestartText({ settings, trust, program, etcd }: PendingRestart): string {
  const other = `the new etcd binary${etcd === undefined ? '' : ` (${etcd})`}`;
  return [...settings, ...(trust ? ['the updated CA bundle'] : []), ...(program ? [other] : [])].join(', ');
}

export const revokedConnectionsText = 'connections from before a revocation';

/** Returns the last step of a plan that revokes certificates, unless no member restarts. */
export function describeRevocationRestart(members: readonly string[]): string[] {
  if (members.length === 0) return [];
  return [
    `restart ${members.join(', ')} in turn to close the open connections, unless that costs the quorum`,
  ];
}

/**
 * Returns true if a restart would switch the member to a different etcd minor version. `running` is the current
 * version.
 */
export function isMinorVersionChange({ etcd = '' }: Pick<PendingRestart, 'etcd'>, running = ''): boolean {
  const before = parseEtcdVersion(running);
  const after = parseEtcdVersion(etcd);
  return before !== undefined && after !== undefined && minorOf(before) !== minorOf(after);
}
