/** Protects a member whose files were hidden by a mount, an unmount or a rename while etcd was running. */
import type { DecisionEvidence } from '@etcd-agent/protocol';
import { guardQuorumWithout } from '../guards/guards.js';
import type { DataDirFacts, ObservedState } from '../observed-state.js';
import { blockOutcome, type HealOutcome, noAction, reportOutcome } from '../step.js';

export const hiddenFilesText = 'etcd is writing to files that are no longer in its data directory';

/** The later rules would act on files that etcd does not use, so only a replacement continues. */
export function hiddenFilesRule(observed: ObservedState): HealOutcome {
  const { data, journal, order } = observed;
  if (!data.isHidden) return noAction;
  const reason = `${hiddenFilesText}${previousDiskText(data)}`;
  const evidence = { ...diskChangeEvidence(data), remedy: remedyOf(observed) };
  if (journal !== undefined || order !== undefined) return reportOutcome('filesHidden', reason, evidence);
  const warning = 'do not stop etcd, reboot the host or erase the old disk';
  return blockOutcome('filesHidden', `${reason}; ${warning}`, evidence);
}

export function diskChangeEvidence({ diskChange }: DataDirFacts): DecisionEvidence {
  if (diskChange === undefined) return {};
  const { previous, coveredBy } = diskChange;
  return { previousDisk: previous.slice(0, 500), ...(coveredBy && { mountPoint: coveredBy.slice(0, 500) }) };
}

export function previousDiskText({ diskChange }: DataDirFacts): string {
  return diskChange === undefined ? '' : ` (the previous file system was ${diskChange.previous})`;
}

/** Without a WAL, only an operator can tell a new disk from an unmounted one. */
function remedyOf({ data, cluster, localNode }: ObservedState): 'replace' | 'acceptDisk' | 'uncover' {
  const { wal, diskChange, moveBlocker, walDisk } = data;
  if (cluster.kind === 'unknown' || !guardQuorumWithout(cluster, localNode.memberId).ok) return 'uncover';
  if (moveBlocker !== undefined || walDisk?.unmounted !== undefined || diskChange?.isInsideMember)
    return 'uncover';
  if (wal.kind === 'none') return 'acceptDisk';
  const isOwnCopy =
    wal.kind === 'present' && wal.clusterId === localNode.clusterId && wal.memberId === localNode.memberId;
  return isOwnCopy ? 'replace' : 'uncover';
}
