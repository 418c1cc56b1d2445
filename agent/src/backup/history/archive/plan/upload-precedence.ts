/**
 * Decides which agent uploads the log. Every agent is responsible for its own segments, but waits longer the later its
 * name sorts, and skips what a peer has confirmed. No lock is needed, because overlapping segments are harmless.
 */
import { type IndexRange, mergeRanges } from '@etcd-agent/etcd';
import { historyLimits } from '@etcd-agent/protocol';

/** By rank. The first delay exceeds the interval between segments, and the last keeps a handover under 30 s. */
const takeoverMs = [0, 9_000, 13_000, 17_000];

/**
 * Returns how long a segment may wait for a peer before this agent uploads it.
 * @param active the agents that are uploading, which may include this one
 */
export function uploadDelayMs(node: string, nodes: readonly string[], active: readonly string[]): number {
  if (active.toSorted()[0] === node) return 0;
  return takeoverMs[nodes.filter((other) => other < node).length] ?? takeoverMs.at(-1)!;
}

/** If there are too many gaps to track, the oldest ones count as uploaded. A restore still finds them in the listing. */
export function mergeUploadedRanges(ranges: readonly IndexRange[]): IndexRange[] {
  const merged = mergeRanges(ranges);
  const [oldest, ...newer] = merged.slice(-historyLimits.uploadedRangesMax);
  return oldest === undefined ? [] : [{ after: merged[0]!.after, last: oldest.last }, ...newer];
}
