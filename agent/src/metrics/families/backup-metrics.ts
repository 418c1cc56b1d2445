/** Metrics about scheduled snapshots and their uploads. All of them are absent without a schedule. */
import { snapshotGracePeriods } from '@etcd-agent/protocol';
import { type MetricFacts, type Metrics, type Series, seconds, type Value } from './facts.js';
import { currentAssessment, isMemberExpected } from './observation.js';

export function backupMetrics(facts: MetricFacts): Metrics {
  const { spec, snapshot, uploads, now } = facts;
  const policy = isMemberExpected(facts) ? spec.snapshots : undefined;
  const byLocation = (local: Value, offsite: Value): Series[] =>
    policy === undefined
      ? []
      : [
          [{ location: 'local' }, local],
          [{ location: 'offsite' }, spec.s3 && offsite],
        ];
  const overdue = overdueBackups(facts);
  const uploadedMs = uploads?.newest
    ? Math.max(0, now.getTime() - Date.parse(uploads.newest.takenAt))
    : undefined;
  return {
    snapshot_interval_seconds: ['The interval of scheduled snapshots.', seconds(policy?.everyMs)],
    snapshot_schedule_age_seconds: [
      "Time since this node's configuration last changed, which starts the grace period for snapshots.",
      policy && seconds(unchangedMs(facts)),
    ],
    snapshot_age_seconds: [
      'Age of the newest snapshot that this node has verified (local) or uploaded (offsite).',
      byLocation(seconds(snapshot.ageMs), seconds(uploadedMs)),
    ],
    snapshot_failing: [
      "Whether this node's last snapshot (local) or upload (offsite) failed.",
      byLocation(snapshot.isFailing, uploads && uploads.failure !== null),
    ],
    snapshot_overdue: [
      "Whether no node has taken a snapshot (local), or this node's uploads have failed (offsite), for two intervals.",
      byLocation(overdue.local, overdue.offsite),
    ],
  };
}

/** While an agent is unreachable, snapshots are overdue only if they fail here, because that agent may have a newer one. */
export function overdueBackups(facts: MetricFacts): Record<'local' | 'offsite', boolean | undefined> {
  const { spec, snapshot, uploads, now } = facts;
  const graceMs = snapshotGracePeriods * (spec.snapshots?.everyMs ?? Number.POSITIVE_INFINITY);
  const observed = currentAssessment(facts)?.observed;
  const peers = observed?.peers.filter(({ node }) => !observed.me.unwanted.includes(node));
  const ofPeers = peers?.map((peer) => (peer.kind === 'up' ? peer.view.snapshotAgeMs : undefined));
  const local =
    ofPeers &&
    ![snapshot.ageMs, ...ofPeers].some((ageMs) => typeof ageMs === 'number' && ageMs <= graceMs) &&
    (unchangedMs(facts) ?? 0) > graceMs &&
    (snapshot.isFailing || !ofPeers.includes(undefined));
  const failure = uploads?.failure;
  return { local, offsite: uploads && !!failure && now.getTime() - Date.parse(failure.since) > graceMs };
}

function unchangedMs({ now, specChangedMs }: MetricFacts): number | undefined {
  return specChangedMs === undefined ? undefined : Math.max(0, now.getTime() - specChangedMs);
}
