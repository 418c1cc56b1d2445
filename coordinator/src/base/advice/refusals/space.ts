/** Advice for quota, alarm, compaction and defragmentation errors. */

import { adviceOn } from '../advice.js';
import { coordinator, sameCommand } from '../coordinator.js';
import { doubleQuota } from '../double-quota.js';
import type { AdviceContext } from '../row.js';

export const spaceRefusals = {
  quotaTooSmall: () => ({
    cause:
      'the quota is too small for the data; it defaults to 2 GiB unless the topology sets etcd.quotaBackendBytes',
    next: `choose a larger quota, or shrink the database first: ${coordinator()} compact, then ${coordinator()} defrag`,
  }),
  /** `bytes` is the current quota. */
  databaseFull: ({ bytes }: { bytes: number }) => ({
    next: `${coordinator()} compact, then ${coordinator()} defrag; if you need all the data: ${doubleQuota(bytes)}`,
  }),
  /** Advice shown if only some members are full, typically because they were down while the others were defragmented. */
  membersFull: ({ nodes }: { nodes: readonly string[] }) => ({
    next: `${coordinator()} defrag ${nodes.join(' ')}`,
  }),
  /** Advice shown if defragmentation did not free enough space. */
  stillFull: ({ bytes }: { bytes: number }) => ({
    next: `${doubleQuota(bytes)}   # the database is still full; alternatively, delete keys, compact and defragment again`,
  }),
  alarmActive: () => ({
    cause: 'an alarm is active, so etcd is rejecting writes',
    next: `${coordinator()} alarm list`,
  }),
  alarmOf: ({ type }: { type: string }) => ({ next: alarmNext(type) }),
  /** Suggests disarming the NOSPACE alarm, which stays active even after space has been freed. */
  spaceFreed: () => ({ next: `${coordinator()} alarm disarm NOSPACE` }),
  severalAlarms: ({ types }: { types: readonly string[] }) => ({
    next: types.map((type) => `${coordinator()} alarm disarm ${type}`).join('\n'),
  }),
  noSpaceToDefragment: ({ node }: AdviceContext) => ({
    next: `free up disk space on ${node}, then ${coordinator()} defrag ${node}`,
  }),
  stillDefragmenting: ({ node }: AdviceContext) => ({
    next: `defragmentation may still be running: ${coordinator()} health; once all members are healthy: ${coordinator()} defrag ${node}`,
  }),
  /** Advice shown when defragmentation is refused only because other members are down. */
  othersDown: () => ({
    next: [
      `${coordinator()} status; once the cluster is healthy: ${sameCommand()}`,
      `if the database is too large for a repair to proceed, defragment the healthy members: ${coordinator()} defrag --yes   # may block writes for several seconds`,
    ].join('\n'),
  }),
  /** Advice shown when a running member's quota does not match the configuration. `bytes` is the configured quota. */
  otherQuotaRuns: ({ bytes }: { bytes: number }) => ({ next: `${coordinator()} quota set ${bytes}` }),
  /** Advice shown when a member keeps serving with its old quota because its agent is unreachable. */
  quotaNeedsAgent: ({ node, bytes }: { node: string; bytes: number }) => ({
    next: `on ${node}: systemctl restart etcd-agent; then ${coordinator()} quota set ${bytes}`,
  }),
  noSuchQuota: () => ({ next: `${coordinator()} quota set 8GiB` }),
  noSuchRevision: () => ({ next: `${coordinator()} compact, optionally with --revision N` }),
  maybeCompacted: ({ revision }: { revision: string }) => ({
    next: `${coordinator()} compact --revision ${revision}   # safe to repeat`,
  }),
};

/** Returns the next steps for an alarm type, reusing the advice that `status` prints. */
function alarmNext(type: string): string {
  const about = { node: 'NODE' };
  switch (type) {
    case 'NOSPACE':
      return adviceOn('noSpace', about).next.join('\n');
    case 'CORRUPT':
      return adviceOn('corruptAlarm', about).next.join('\n');
    default:
      return `eval "$(${coordinator()} env)"; etcdctl alarm list   # after fixing the cause: etcdctl alarm disarm`;
  }
}
