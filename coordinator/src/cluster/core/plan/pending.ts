/** Interprets the pending restart that an agent reports. */
import { minorOf, parseEtcdVersion } from '@etcd-agent/etcd';
import type { PendingRestart } from '@etcd-agent/protocol';

export function isPending({ settings, trust, program }: PendingRestart): boolean {
  return settings.length > 0 || trust || program;
}

/** In a few words: `ETCD_SNAPSHOT_COUNT, another etcd program (3.5.30)`. */
export function pendingText({ settings, trust, program, etcd }: PendingRestart): string {
  const other = `another etcd program${etcd === undefined ? '' : ` (${etcd})`}`;
  return [...settings, ...(trust ? ['another CA'] : []), ...(program ? [other] : [])].join(', ');
}

/** Whether a member that runs version `running` would start again as another minor version. */
export function isUpgrade({ etcd = '' }: Pick<PendingRestart, 'etcd'>, running = ''): boolean {
  const [before, after] = [parseEtcdVersion(running), parseEtcdVersion(etcd)];
  return before !== undefined && after !== undefined && minorOf(before) !== minorOf(after);
}
