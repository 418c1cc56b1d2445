/**
 * Decides whether a disk is stalled: one thread has waited for it without waking up, and the device has completed no
 * write meanwhile. A shortage of CPU does not meet the first condition, and an overloaded disk does not meet the second.
 */

export interface DiskSample {
  /** See `BlockedThread.waitId`. */
  readonly waitIds: readonly string[];
  /** Undefined without a block device, as on NFS. The threads alone decide then. */
  readonly completedWrites: number | undefined;
}

export interface StallTracking {
  readonly completedWrites: number | undefined;
  /** By wait ID, the number of sampling intervals that it has lasted. */
  readonly intervals: ReadonlyMap<string, number>;
  readonly isStalled: boolean;
}

/** Intervals are counted instead of time, so that a paused virtual machine does not look like a stall. */
export const stallIntervalsMin = 4;

export function trackStall(
  previous: StallTracking | undefined,
  { waitIds, completedWrites }: DiskSample,
): StallTracking {
  if (previous === undefined || previous.completedWrites !== completedWrites)
    return { completedWrites, intervals: new Map(waitIds.map((id) => [id, 0])), isStalled: false };
  const intervals = new Map(waitIds.map((id) => [id, (previous.intervals.get(id) ?? -1) + 1]));
  // Some kernel waits wake up periodically to avoid the hung task warning, which does not end a stall.
  const continues = previous.isStalled && waitIds.length > 0;
  const isStalled = continues || [...intervals.values()].some((count) => count >= stallIntervalsMin);
  return { completedWrites, intervals, isStalled };
}
