/** Alerts on conditions that lead to an outage or to data loss if they are ignored. */
import { conditions, thresholds } from '@etcd-agent/protocol';
import { type AlertRule, alertOf, joinLines, latestSampleExpr, type MetricSelectors } from './alert.js';

const notRequested = 'rule!~"replaceMember|rejoinReplaced|rejoinFormer"';

export function healingAlerts({ agent }: MetricSelectors): AlertRule[] {
  return [
    {
      name: 'EtcdRepeatedRepairs',
      severity: 'warning',
      for: '5m',
      summary: 'the member on {{ $labels.node }} was replaced automatically {{ $value }} times in 24 hours',
      // `increase` extrapolates, so its result is not a whole number.
      expr: `round(sum by (etcd_cluster, node) (increase(${agent('repairs_total', notRequested)}[24h]))) >= 3`,
    },
    {
      name: 'EtcdHealingPaused',
      severity: 'warning',
      for: '4h',
      summary: 'automatic repair has been paused for more than 4 hours',
      expr: `max by (etcd_cluster) (${latestSampleExpr(agent('healing_paused'))}) == 1`,
    },
    {
      ...alertOf(conditions.rolledBack),
      summary: 'the agent on {{ $labels.node }} rolled back a configuration change',
      expr: `${latestSampleExpr(agent('rolled_back'))} == 1`,
    },
    {
      name: 'EtcdRestartPending',
      severity: 'warning',
      for: '24h',
      summary: 'the member on {{ $labels.node }} has needed a restart for more than 24 hours',
      expr: `${latestSampleExpr(agent('restart_pending'))} == 1`,
    },
  ];
}

export function expiryAlerts({ agent }: MetricSelectors): AlertRule[] {
  const expiry = latestSampleExpr(agent('certificate_expiry_timestamp_seconds'));
  const urgent = latestSampleExpr(agent('certificate_renewal_timestamp_seconds'));
  const overdue = (location: string) =>
    `max by (etcd_cluster) (${agent('snapshot_overdue', `location="${location}"`)}) == 1`;
  return [
    {
      ...alertOf(conditions.certificateExpiring),
      summary: 'the {{ $labels.certificate }} certificate expires in {{ $value | humanizeDuration }}',
      expr: `min by (etcd_cluster, certificate) (${expiry} - time() and ${urgent} < time())`,
    },
    {
      name: 'EtcdCertificateExpiryImminent',
      severity: 'critical',
      for: '15m',
      summary: 'the {{ $labels.certificate }} certificate is about to expire or has expired',
      expr: `min by (etcd_cluster, certificate) (${expiry} - time() < (${expiry} - ${urgent}) / ${1 / thresholds.certificate.imminentRatio})`,
    },
    {
      ...alertOf(conditions.snapshotsOverdue),
      summary: 'no scheduled snapshot has succeeded for two intervals',
      expr: overdue('local'),
    },
    {
      ...alertOf(conditions.uploadsFailing),
      summary: 'snapshot uploads have been failing for two intervals',
      expr: overdue('offsite'),
    },
    {
      ...alertOf(conditions.archiveDegraded),
      summary: 'the log archive on {{ $labels.node }} is lagging or cannot be restored',
      expr: joinLines(
        `max by (etcd_cluster, node) (${agent('archive_lag_seconds')}) > ${thresholds.backup.archiveLagMsMax / 1_000}`,
        `or max by (etcd_cluster, node) (${agent('archive_unrestorable')}) == 1`,
      ),
    },
  ];
}

export function resourceAlerts({ agent, etcd, inCluster }: MetricSelectors): AlertRule[] {
  // As a label, a change of the cause would restart the alert's delay and send a second notification.
  const cause = `{{ range printf \`etcd_agent_member_slow{${inCluster}, node="%s"} == 1\` $labels.node | query }} (cause: {{ .Labels.cause }}){{ end }}`;
  const changes = `increase(${etcd('etcd_server_leader_changes_seen_total')}[15m])`;
  const restarts = `(changes(${etcd('process_start_time_seconds')}[15m]) or ${changes} * 0)`;
  return [
    {
      name: 'EtcdQuotaNearlyFull',
      severity: 'warning',
      for: '15m',
      summary: 'the database uses {{ $value | humanizePercentage }} of its quota',
      expr: `max by (etcd_cluster) (${agent('database_size_bytes')} / ${agent('database_quota_bytes')}) > ${thresholds.quota.alertRatio}`,
    },
    {
      name: 'EtcdDiskNearlyFull',
      severity: 'warning',
      for: '15m',
      summary: 'a disk on {{ $labels.node }} has only {{ $value | humanizePercentage }} free',
      // The volumes often share a file system, so each node has one alert.
      expr: `min by (etcd_cluster, node) (${agent('host_filesystem_available_bytes')} / ${agent('host_filesystem_size_bytes')}) < ${thresholds.host.diskFreeRatioMin}`,
    },
    {
      name: 'EtcdHostMemoryLow',
      severity: 'warning',
      for: '15m',
      summary: '{{ $labels.node }} has only {{ $value | humanizePercentage }} of its memory available',
      expr: `${agent('host_memory_available_bytes')} / ${agent('host_memory_total_bytes')} < ${thresholds.host.memoryAvailableRatioMin}`,
    },
    {
      name: 'EtcdClockSkew',
      severity: 'warning',
      for: '15m',
      summary: 'the clocks of two hosts differ by {{ $value | humanizeDuration }}',
      expr: `max by (etcd_cluster) (abs(${agent('clock_offset_seconds')})) > ${thresholds.clockSkew.failMs / 1_000}`,
    },
    {
      ...alertOf(conditions.slowMember),
      summary: `the member on {{ $labels.node }} is slow${cause}, with a latency of {{ $value | humanizeDuration }}`,
      expr: `max by (etcd_cluster, node) (${agent('member_slow_latency_seconds')})`,
    },
    {
      name: 'EtcdSlowDisk',
      severity: 'warning',
      for: '15m',
      summary: '1% of the WAL syncs on {{ $labels.node }} take longer than {{ $value | humanizeDuration }}',
      // The agent's verdict uses medians, so it misses occasional stalls. A steadily slow member has its own alert.
      expr: joinLines(
        `histogram_quantile(0.99, rate(${etcd('etcd_disk_wal_fsync_duration_seconds_bucket')}[5m])) > ${thresholds.latency.walSyncAlertMs / 1_000}`,
        `unless on (etcd_cluster, node) min_over_time(max by (etcd_cluster, node) (${agent('member_slow')})[5m:15s]) == 1`,
      ),
    },
    {
      name: 'EtcdFrequentElections',
      severity: 'warning',
      for: '5m',
      summary: 'the leader changed {{ $value }} times in 15 minutes, apart from restarts',
      // A rolling change transfers leadership, and those transfers stay in the 15-minute window after it ends.
      // Each restart explains one change. The restarted member also counts the first leader that it sees.
      expr: joinLines(
        `round(max by (etcd_cluster) (${changes} - ${restarts}))`,
        `- sum by (etcd_cluster) ${restarts} >= 5`,
        `unless on (etcd_cluster) max_over_time(${agent('planned_change_in_progress')}[16m]) == 1`,
      ),
    },
  ];
}
