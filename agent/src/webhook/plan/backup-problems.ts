/** Detects failing backups. Like `coordinator status`, it allows two snapshot intervals. */
import { snapshotGracePeriods, timeText } from '@etcd-agent/protocol';
import type { ObservedState } from '../../heal/plan/observed-state.js';
import type { Check } from './problem.js';

export interface BackupFacts {
  readonly observed: ObservedState;
  /** Undefined without a snapshot schedule. */
  readonly backups:
    | {
        readonly everyMs: number;
        /** The age of this agent's newest verified snapshot, or null if it has none. */
        readonly ageMs: number | null;
        /** The error of this agent's latest snapshot, if that failed. */
        readonly failure: string | undefined;
        /** Undefined without an S3 destination. */
        readonly uploads:
          | {
              readonly isConfigured: boolean;
              readonly failure: { readonly forMs: number; readonly message: string } | null;
            }
          | undefined;
      }
    | undefined;
}

export function snapshotsOverdue({ observed: { peers, me, cluster }, backups }: BackupFacts): Check {
  if (backups === undefined) return [];
  const graceMs = snapshotGracePeriods * backups.everyMs;
  const ages = [
    backups.ageMs,
    ...peers
      .filter(({ node }) => !me.unwanted.includes(node))
      .map((peer) => (peer.kind === 'up' ? peer.view.snapshotAgeMs : undefined)),
  ];
  const newestMs = Math.min(...ages.filter((ageMs) => typeof ageMs === 'number'));
  if (newestMs <= graceMs) return [];
  // An unreachable agent may have the newest snapshot. Without a quorum, missing snapshots are only a symptom.
  if (cluster.kind === 'unknown' || (ages.includes(undefined) && backups.failure === undefined))
    return 'unknown';
  const hasNone = !Number.isFinite(newestMs);
  return [
    {
      summary: 'scheduled snapshots are overdue',
      detail: backups.failure ?? (hasNone ? 'none has succeeded' : `the newest is ${timeText(newestMs)} old`),
      next: 'coordinator status',
      // Without any snapshot, only the duration of the problem shows that the grace period has passed.
      delayMsMin: hasNone ? graceMs : 0,
    },
  ];
}

export function uploadsFailing({ observed: { me }, backups }: BackupFacts): Check {
  if (backups?.uploads === undefined) return [];
  const { isConfigured, failure } = backups.uploads;
  const graceMs = snapshotGracePeriods * backups.everyMs;
  const problem = {
    node: me.node,
    summary: `${me.node} cannot upload snapshots`,
    next: 'coordinator status',
  };
  if (!isConfigured) return [{ ...problem, detail: 'it has no S3 credentials', delayMsMin: graceMs }];
  if (failure === null) return [];
  return failure.forMs > graceMs ? [{ ...problem, detail: failure.message }] : 'unknown';
}
