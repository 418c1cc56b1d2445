/** Metrics about scheduled snapshots, their uploads and the log archive. All of them are absent without a schedule. */
import { isArchiveUnrestorable } from '@etcd-agent/protocol';
import { areUploadsOverdue, assessSnapshots } from '../../../backup/snapshots/plan/overdue-backups.js';
import {
  currentAssessment,
  isMemberExpected,
  type MetricInputs,
  type MetricSeries,
  type MetricTable,
  type MetricValue,
  msToSeconds,
} from './metric-inputs.js';

export function backupMetrics(facts: MetricInputs): MetricTable {
  const { spec, snapshot, uploads, now } = facts;
  const policy = isMemberExpected(facts) ? spec.snapshots : undefined;
  const byLocation = (local: MetricValue, offsite: MetricValue): MetricSeries[] =>
    policy === undefined
      ? []
      : [
          [{ location: 'local' }, local],
          [{ location: 'offsite' }, spec.s3 && offsite],
        ];
  const archive = policy && facts.archive;
  const overdue = overdueBackups(facts);
  const uploadedMs = uploads?.newest
    ? Math.max(0, now.getTime() - Date.parse(uploads.newest.takenAt))
    : undefined;
  return {
    snapshot_interval_seconds: ['The interval of scheduled snapshots.', msToSeconds(policy?.everyMs)],
    snapshot_schedule_age_seconds: [
      "Time since this node's configuration last changed, which starts the grace period for snapshots.",
      policy && msToSeconds(unchangedMs(facts)),
    ],
    snapshot_age_seconds: [
      'Age of the newest snapshot that this node has verified (local) or uploaded (offsite).',
      byLocation(msToSeconds(snapshot.ageMs), msToSeconds(uploadedMs)),
    ],
    snapshot_failing: [
      "Whether this node's last snapshot (local) or upload (offsite) failed.",
      byLocation(snapshot.isFailing, uploads && uploads.failure !== null),
    ],
    snapshot_overdue: [
      "Whether no node has taken a snapshot (local), or this node's uploads have failed (offsite), for two intervals.",
      byLocation(overdue.local, overdue.offsite),
    ],
    archive_lag_seconds: [
      "Age of the oldest write that is not yet in this node's log archive or, with S3, in the bucket.",
      msToSeconds(archive?.lagMs),
    ],
    archive_unrestorable: [
      "Whether this node's log archive has no base snapshot or failed its last test replay.",
      archive && isArchiveUnrestorable(archive.problem),
    ],
  };
}

export function overdueBackups(facts: MetricInputs): Record<'local' | 'offsite', boolean | undefined> {
  const { spec, snapshot, uploads, now } = facts;
  const everyMs = spec.snapshots?.everyMs ?? Number.POSITIVE_INFINITY;
  const observed = currentAssessment(facts)?.observed;
  const own = { ...snapshot, everyMs, unchangedMs: unchangedMs(facts) ?? 0 };
  const failingMs = uploads?.failure ? now.getTime() - Date.parse(uploads.failure.since) : 0;
  return {
    local: observed && assessSnapshots(observed, own).isOverdue,
    offsite: uploads && areUploadsOverdue(everyMs, failingMs),
  };
}

function unchangedMs({ now, specChangedMs }: MetricInputs): number | undefined {
  return specChangedMs === undefined ? undefined : Math.max(0, now.getTime() - specChangedMs);
}
