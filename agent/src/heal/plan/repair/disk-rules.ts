/** Reports a disk that is running out of space, whether or not etcd has already failed because of it. */
import { dataDiskBytesMin, walDiskBytesMin } from '@etcd-agent/etcd';
import { formatBytes } from '@etcd-agent/protocol';
import type { ObservedState } from '../observed-state.js';
import { type HealOutcome, noAction, reportOutcome } from '../step.js';

/** Applies the limits of `coordinator check`. */
export function lowDiskSpaceRule({ localNode, data }: ObservedState): HealOutcome {
  if (data.kind === 'unknown' || localNode.removedBy !== undefined) return noAction;
  const { walDisk } = data;
  const low = [
    { disk: 'data', freeBytes: localNode.freeBytes, minBytes: dataDiskBytesMin },
    ...(walDisk === undefined || walDisk.unmounted !== undefined
      ? []
      : [{ disk: 'WAL', freeBytes: walDisk.freeBytes, minBytes: walDiskBytesMin }]),
  ].find(({ freeBytes, minBytes }) => freeBytes < minBytes);
  if (low === undefined) return noAction;
  return reportOutcome(
    'lowDiskSpace',
    `the ${low.disk} disk has ${formatBytes(low.freeBytes)} free, but etcd needs at least ${formatBytes(low.minBytes)}`,
    low,
  );
}
