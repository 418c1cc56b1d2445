/** Describes overdue backups. */
import { timeText } from '@etcd-agent/protocol';
import type { ObservedState } from '../../heal/plan/observed-state.js';
import {
  areUploadsOverdue,
  assessSnapshots,
  type OwnSnapshots,
} from '../../snapshots/plan/overdue-backups.js';
import type { Check } from './problem.js';

export interface BackupFacts {
  readonly observed: ObservedState;
  /** Undefined without a snapshot schedule. */
  readonly backups:
    | (Omit<OwnSnapshots, 'isFailing'> & {
        /** The error of this agent's latest snapshot, if that failed. */
        readonly failure: string | undefined;
        /** Undefined without an S3 destination. */
        readonly uploads:
          | {
              readonly isConfigured: boolean;
              readonly failure: { readonly forMs: number; readonly message: string } | null;
            }
          | undefined;
      })
    | undefined;
}

export function snapshotsOverdue({ observed, backups }: BackupFacts): Check {
  if (backups === undefined) return [];
  const { failure } = backups;
  const { newestMs, isRecent, isOverdue } = assessSnapshots(observed, {
    ...backups,
    isFailing: failure !== undefined,
  });
  // Only a new snapshot resolves the problem. Without a quorum, missing snapshots are only a symptom.
  if (isRecent) return [];
  if (!isOverdue || observed.cluster.kind === 'unknown') return 'unknown';
  const newest = Number.isFinite(newestMs) ? `the newest is ${timeText(newestMs)} old` : 'none has succeeded';
  return [
    { summary: 'scheduled snapshots are overdue', detail: failure ?? newest, next: 'coordinator status' },
  ];
}

export function uploadsFailing({ observed: { me }, backups }: BackupFacts): Check {
  if (backups?.uploads === undefined) return [];
  const failure = backups.uploads.isConfigured
    ? backups.uploads.failure
    : { forMs: backups.unchangedMs, message: 'it has no S3 credentials' };
  if (failure === null) return [];
  if (!areUploadsOverdue(backups.everyMs, failure.forMs)) return 'unknown';
  const summary = `${me.node} cannot upload snapshots`;
  return [{ node: me.node, summary, detail: failure.message, next: 'coordinator status' }];
}
