/** Refusals about the room that etcd has: quotas, alarms, and what makes its files smaller. */
import { adviceOn } from '../advice.js';
import { coordinator, sameCommand } from '../coordinator.js';
import type { About } from '../row.js';

export const spaceRefusals = {
  quotaTooSmall: () => ({
    cause: 'the quota is too small for the data; without etcd.quotaBackendBytes in the topology it is 2 GiB',
    next: `choose a larger quota, or shrink the database first: ${coordinator()} compact, then ${coordinator()} defrag`,
  }),
  databaseFull: () => ({
    next: `${coordinator()} compact, then ${coordinator()} defrag; where all of it is needed: ${coordinator()} quota set SIZE`,
  }),
  alarmActive: () => ({
    cause: 'an alarm is active: etcd takes no writes',
    next: `${coordinator()} alarm list`,
  }),
  alarmOf: ({ type }: { type: string }) => ({ next: alarmNext(type) }),
  /** There is room again, and the alarm stays until it is disarmed. */
  spaceFreed: () => ({ next: `${coordinator()} alarm disarm NOSPACE` }),
  severalAlarms: ({ types }: { types: readonly string[] }) => ({
    next: types.map((type) => `${coordinator()} alarm disarm ${type}`).join('\n'),
  }),
  noSpaceToDefragment: ({ node }: About) => ({
    next: `make room on ${node}, then ${coordinator()} defrag ${node}`,
  }),
  stillDefragmenting: ({ node }: About) => ({
    next: `it may still be at it: ${coordinator()} health; when all are well: ${coordinator()} defrag ${node}`,
  }),
  /** Members that are down are all that speaks against it. */
  othersDown: () => ({
    next: [
      `${coordinator()} status; when all is well: ${sameCommand()}`,
      `the members that are well, where a repair needs it: ${coordinator()} defrag --yes   # etcd may take no writes for seconds`,
    ].join('\n'),
  }),
  /** `bytes`: what is configured. */
  otherQuotaRuns: ({ bytes }: { bytes: number }) => ({ next: `${coordinator()} quota set ${bytes}` }),
  noSuchQuota: () => ({ next: `${coordinator()} quota set 8GiB` }),
  noSuchRevision: () => ({ next: `${coordinator()} compact, or with --revision N` }),
  maybeCompacted: ({ revision }: { revision: string }) => ({
    next: `${coordinator()} compact --revision ${revision}   # again: it does no harm`,
  }),
};

/** As `status` says it of what healing waits for. */
function alarmNext(type: string): string {
  const about = { node: 'NODE' };
  switch (type) {
    case 'NOSPACE':
      return adviceOn('noSpace', about).next.join('\n');
    case 'CORRUPT':
      return adviceOn('corruptAlarm', about).next.join('\n');
    default:
      return `eval "$(${coordinator()} env)"; etcdctl alarm list   # when its cause is gone: etcdctl alarm disarm`;
  }
}
