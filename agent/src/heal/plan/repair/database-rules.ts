/** Keeps etcd from starting on data that is damaged, or that conflicts with the cluster's. */

import type { WaitRule } from '@etcd-agent/protocol';
import type { LogComparison, ObservedState } from '../observed-state.js';
import { blockOutcome, type HealOutcome, noAction, reportOutcome, stepOutcome } from '../step.js';

/** Reports the damage and the override, whatever prevents `rejoinCorrupt` from replacing the member. */
export function damagedDatabaseRule({ database }: ObservedState): HealOutcome {
  if (database?.kind === 'overridden') return reportOutcome('damagedDatabase', database.reason);
  if (database?.kind !== 'damaged') return noAction;
  return reportOutcome('damagedDatabase', damageRefusal(database), {
    override: database.override.slice(0, 500),
  });
}

/** Returns the reason to postpone the start, or undefined if the database allows it. */
export function databaseStartBlocker(rule: WaitRule, { database }: ObservedState): HealOutcome | undefined {
  switch (database?.kind) {
    case 'notChecked':
      return stepOutcome(rule, { kind: 'checkDisk' }, 'checking the database');
    case 'checking':
      return blockOutcome(rule, 'checking the database, which takes at most a minute');
    case 'damaged':
      return blockOutcome(`${rule}/quorum`, 'etcd is not started on a damaged database');
    default:
      return undefined;
  }
}

export function damageRefusal({
  reason,
  override,
}: {
  readonly reason: string;
  readonly override: string;
}): string {
  return `${reason}; to start etcd anyway, copy the data directory, then run on this host: ${override}`;
}

/** With a quorum, an operator replaces the member or restores its data, so only an outage needs the override. */
export function writesLostOutcome(
  { cluster }: ObservedState,
  { lostWrites, override }: LogComparison,
): HealOutcome {
  const reason = `${lostWrites}; etcd is not started, because it may have the only copy of acknowledged writes`;
  if (cluster.kind === 'known' || override === undefined) return blockOutcome('writesLost', reason);
  return blockOutcome('writesLost', damageRefusal({ reason, override }));
}
