/** Reports data that is damaged, or that conflicts with the cluster's. */

import { isStopped } from '../conditions.js';
import { localLog } from '../guards/last-copy.js';
import type { ObservedState } from '../observed-state.js';
import { blockOutcome, type HealOutcome, noAction, reportOutcome, stepOutcome } from '../step.js';
import { diskChangeEvidence } from './hidden-files-rule.js';

/** Reports the damage and the override, whatever prevents `rejoinCorrupt` from replacing the member. */
export function damagedDatabaseRule({ database, service, data }: ObservedState): HealOutcome {
  if (database?.kind === 'overridden') return reportOutcome('damagedDatabase', database.reason);
  if (database?.kind !== 'damaged') return noAction;
  if (!isStopped({ service })) return reportOutcome('damagedDatabase', database.reason);
  return reportOutcome('damagedDatabase', damageRefusal(database), {
    override: database.override.slice(0, 500),
    ...(database.hasBadBlock && { hasBadBlock: true }),
    ...diskChangeEvidence(data),
  });
}

export function damageRefusal({
  reason,
  override,
}: {
  readonly reason: string;
  readonly override: string;
}): string {
  return `${reason}; to start etcd anyway, copy the data directory, then run on the member's host: ${override}`;
}

/** Keeps a member stopped and its data in place until an operator has chosen between its history and the cluster's. */
export function writesLostRule(observed: ObservedState): HealOutcome {
  const { cluster, order, durations } = observed;
  const log = localLog(observed);
  if (log.kind !== 'lost' || order !== undefined) return noAction;
  // Removed members could otherwise form a second quorum each time that they restart.
  if (durations.removed !== undefined && !isStopped(observed))
    return stepOutcome('writesLost', { kind: 'stopEtcd' }, log.why);
  if (log.hasNoWrites && cluster.kind === 'known')
    return blockOutcome('writesLost', `${log.why}; no client wrote to this member after that fork`, {
      hasNoWrites: true,
    });
  const reason = `${log.why}; etcd is not started, because it may have the only copy of acknowledged writes`;
  // With a quorum, an operator replaces the member or restores its data, so only an outage needs the override.
  return blockOutcome('writesLost', cluster.kind === 'known' ? reason : damageRefusal({ ...log, reason }));
}
