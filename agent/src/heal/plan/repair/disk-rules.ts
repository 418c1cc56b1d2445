/** Reports a disk that is running out of space or inodes, whether or not etcd has already failed because of it. */
import { dataDiskBytesMin, freeInodesMin, walDiskBytesMin } from '@etcd-agent/etcd';
import { formatBytes } from '@etcd-agent/protocol';
import type { ObservedState } from '../observed-state.js';
import { type HealOutcome, noAction, reportOutcome } from '../step.js';

/** Applies the limits of `coordinator check`. */
export function lowDiskSpaceRule({ localNode, data }: ObservedState): HealOutcome {
  if (data.kind === 'unknown' || localNode.removedBy !== undefined) return noAction;
  const { walDisk } = data;
  const outcome = evaluateDisk('data', localNode, dataDiskBytesMin);
  if (outcome.kind !== 'nothing' || walDisk === undefined || walDisk.unmounted !== undefined) return outcome;
  return evaluateDisk('WAL', walDisk, walDiskBytesMin);
}

export function lacksInodes(observed: ObservedState): boolean {
  const outcome = lowDiskSpaceRule(observed);
  return outcome.kind === 'waiting' && outcome.waiting.cause === 'noInodes';
}

/** Bytes come first, because XFS and ZFS also report few free inodes when they are full. */
function evaluateDisk(
  disk: string,
  { freeBytes, freeInodes }: Pick<ObservedState['localNode'], 'freeBytes' | 'freeInodes'>,
  minBytes: number,
): HealOutcome {
  if (freeBytes < minBytes)
    return reportOutcome(
      'lowDiskSpace',
      `the ${disk} disk has ${formatBytes(freeBytes)} free, but etcd needs at least ${formatBytes(minBytes)}`,
      { disk, freeBytes, minBytes },
    );
  if (freeInodes === undefined || freeInodes >= freeInodesMin) return noAction;
  return reportOutcome(
    'lowDiskSpace/noInodes',
    `the ${disk} disk has ${freeInodes} free inodes, but etcd needs at least ${freeInodesMin}`,
    { disk, freeInodes },
  );
}
