/** Applies `isBackupOverdue` to the facts that one agent has. The metrics and the webhook both report the result. */
import { isBackupOverdue, thresholds } from '@etcd-agent/protocol';
import type { ObservedState } from '../../../heal/plan/observed-state.js';

export interface LocalSnapshotFacts {
  readonly everyMs: number;
  /** The time since this node's spec last changed. */
  readonly unchangedMs: number;
  /** The age of this agent's newest verified snapshot, or null if it has none. */
  readonly ageMs: number | null;
  readonly isFailing: boolean;
}

/** `newestMs` is the age of the newest snapshot on any reachable agent, and is infinite if there is none. */
export function assessSnapshots(
  { peers, localNode }: Pick<ObservedState, 'peers' | 'localNode'>,
  { everyMs, unchangedMs, ageMs, isFailing }: LocalSnapshotFacts,
): { readonly newestMs: number; readonly isRecent: boolean; readonly isOverdue: boolean } {
  const graceMs = thresholds.backup.graceIntervals * everyMs;
  const ages = peers
    .filter(({ node }) => !localNode.removed.includes(node))
    .map((peer) => (peer.kind === 'up' ? peer.view.snapshotAgeMs : undefined));
  const newestMs = Math.min(...[ageMs, ...ages].filter((each) => typeof each === 'number'));
  const isOverdue = isBackupOverdue({
    graceMs,
    newestMs,
    unchangedMs,
    isComplete: !ages.includes(undefined),
    failingMs: isFailing ? Math.min(newestMs, unchangedMs) : 0,
    hasFailedAttempt: isFailing,
  });
  return { newestMs, isRecent: newestMs <= graceMs, isOverdue };
}

/** An agent does not know what the others have uploaded, so only its own failures count. */
export function areUploadsOverdue(everyMs: number, failingMs: number): boolean {
  return isBackupOverdue({
    graceMs: thresholds.backup.graceIntervals * everyMs,
    newestMs: Number.POSITIVE_INFINITY,
    unchangedMs: 0,
    isComplete: false,
    failingMs,
  });
}
