/** The steps that a repair can take both before and after it adds the new member. */
import type { MemberId } from '@etcd-agent/etcd';
import type { RepairJournal } from '../../../host/state/repair-journal.js';
import { isEtcdRunning } from '../conditions.js';
import { compareLogIfDue, isRedundant, localLog } from '../guards/last-copy.js';
import { isRequestedRepair } from '../guards/repair-limit.js';
import type { ObservedState } from '../observed-state.js';
import { type HealOutcome, type HealStep, stepOutcome } from '../step.js';

export function act(
  journal: RepairJournal,
  next: HealStep,
  why: string,
  evidence: Readonly<Record<string, number | string>> = {},
): HealOutcome {
  return stepOutcome('resumeRepair', next, why, { begunBy: journal.rule, ...evidence });
}

/**
 * Restores etcd's configuration file and certificates during a repair. The `restoreFiles` rule normally does this, but
 * it does not run while a repair is in progress.
 */
export function restoreBefore(observed: ObservedState, journal: RepairJournal): HealOutcome | undefined {
  const { files } = observed;
  if (files.kind !== 'damaged' || isEtcdRunning(observed)) return undefined;
  return act(
    journal,
    { kind: 'restoreFiles' },
    `etcd configuration or TLS files differ from the agent's copies: ${files.which.join(', ')}`,
  );
}

/** The cluster may have lost writes since the repair began, so the logs are compared once more. */
export function quarantine(observed: ObservedState, journal: RepairJournal, why: string): HealOutcome {
  const comparison = compareLogIfDue('resumeRepair', observed, true);
  if (comparison !== undefined) return comparison;
  const log = localLog(observed);
  if (log.kind === 'lost' && !isRequestedRepair(journal))
    return act(journal, { kind: 'abandonRepair' }, log.why);
  // Failed attempts to join would otherwise fill the disk.
  const keep = journal.joining ? log.kind === 'lost' : journal.keepsData === true || !isRedundant(log);
  return act(journal, { kind: 'quarantineData', ...(keep && { keep }) }, why);
}

export function dataOf({ data, localNode }: ObservedState, id: MemberId): boolean {
  return (
    data.wal.kind === 'present' && data.wal.memberId === id && data.wal.clusterId === localNode.clusterId
  );
}
