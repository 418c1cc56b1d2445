/** Situations, and the alerts that fire in them. Every rule is evaluated in every scenario. */
import type { ClusterMetricSamples } from './sampled-cluster.js';

export interface AlertScenario {
  readonly name: string;
  readonly minutes: number;
  /** Defaults to three. The nodes are named n0, n1 and so on. */
  readonly nodes?: number;
  /** Applies the faults that exist at a given minute. */
  at(minute: number, cluster: ClusterMetricSamples): void;
  /** Every alert that fires at any time, as `ALERT` or `ALERT NODE`. */
  readonly fires?: readonly string[];
  /** The alerts whose conditions this scenario comes close to. */
  readonly silent?: readonly string[];
}

const planned = (cluster: ClusterMetricSamples) => cluster.set('planned_change_in_progress', 1);
const between = (minute: number, from: number, to: number) => minute >= from && minute < to;

export const plannedWorkScenarios: readonly AlertScenario[] = [
  {
    name: 'a drained host is off for 25 minutes',
    minutes: 30,
    at(minute, cluster) {
      if (minute >= 25) return;
      cluster.set('drain_end_timestamp_seconds{peer="n0"}', 1_800);
      cluster.hostDown('n0');
    },
    silent: ['EtcdMemberDown', 'EtcdAgentDown'],
  },
  {
    name: 'the leader is restarted cleanly every minute',
    minutes: 22,
    at(minute, cluster) {
      cluster.nodes.forEach((node, index) => {
        const restartedAt = minute - ((minute + 3 - index) % 3);
        cluster.setEtcd('process_start_time_seconds', restartedAt * 60, node);
        cluster.setEtcd('etcd_server_leader_changes_seen_total', 1 + minute - restartedAt, node);
      });
    },
    silent: ['EtcdFrequentElections'],
  },
  {
    name: 'a rolling reboot of five hosts that takes 12 minutes for each',
    minutes: 75,
    nodes: 5,
    at(minute, cluster) {
      const iteration = Math.floor(minute / 12);
      cluster.setEtcd('etcd_server_leader_changes_seen_total', Math.min(minute, 60));
      if (iteration >= 5) return;
      planned(cluster);
      cluster.set('restart_pending', 1, ...cluster.nodes.slice(iteration));
      cluster.hostDown(`n${iteration}`);
    },
    silent: ['EtcdMemberDown', 'EtcdMemberNotRecovering', 'EtcdAgentDown', 'EtcdFrequentElections'],
  },
  {
    name: 'automatic defragmentation blocks each member for four minutes',
    minutes: 20,
    at(minute, cluster) {
      if (minute >= 12) return;
      cluster.set('planned_change_in_progress', 1, `n${Math.floor(minute / 4)}`);
      cluster.set('database_size_bytes', 90, ...cluster.nodes.slice(Math.floor(minute / 4)));
      cluster.memberDown(`n${Math.floor(minute / 4)}`);
    },
    silent: ['EtcdMemberDown', 'EtcdQuotaNearlyFull'],
  },
  {
    name: 'a repair copies a large database for 20 minutes',
    minutes: 30,
    at(minute, cluster) {
      if (between(minute, 1, 22)) cluster.memberDown('n1');
      if (between(minute, 2, 22)) cluster.set('repair_in_progress', 1, 'n1');
      if (minute >= 22) cluster.set('repairs_total{rule="rejoinDataGone"}', 1, 'n1');
    },
    silent: ['EtcdMemberDown', 'EtcdMemberNotRecovering', 'EtcdRepeatedRepairs'],
  },
  {
    name: 'the agents clear both alarms within three minutes',
    minutes: 12,
    at(minute, cluster) {
      cluster.set('alarm_active{alarm="NOSPACE"}', Number(minute < 3));
      cluster.set('alarm_active{alarm="CORRUPT"}', Number(between(minute, 5, 8)));
    },
    silent: ['EtcdDatabaseFull', 'EtcdDataCorrupt'],
  },
  {
    name: 'a single member is down for two minutes of a planned restart',
    minutes: 6,
    nodes: 1,
    at(minute, cluster) {
      if (!between(minute, 1, 3)) return;
      planned(cluster);
      cluster.quorumLost();
    },
    silent: ['EtcdNoQuorum'],
  },
  {
    name: 'a host is down for an hour while healing is paused',
    minutes: 60,
    at(_minute, cluster) {
      cluster.set('healing_paused', 1);
      cluster.set('repair_blocked{rule="startEtcd",cause="masked",needs_person="true"}', 1, 'n2');
      cluster.memberDown('n2');
    },
    silent: ['EtcdMemberDown', 'EtcdRepairBlocked', 'EtcdHealingPaused'],
  },
  {
    name: 'every scrape fails for two minutes while the certificate is replaced',
    minutes: 6,
    at(minute, cluster) {
      if (between(minute, 1, 3)) for (const node of cluster.nodes) cluster.scrapeFails(node);
    },
    silent: ['EtcdClusterUnreachable'],
  },
];

export const outageScenarios: readonly AlertScenario[] = [
  {
    name: 'a host stays off after its drain has expired',
    minutes: 20,
    at(minute, cluster) {
      if (minute < 10) cluster.set('drain_end_timestamp_seconds{peer="n0"}', 600);
      cluster.hostDown('n0');
    },
    fires: ['EtcdMemberDown n0'],
  },
  {
    name: 'a host fails while another is drained',
    minutes: 12,
    nodes: 5,
    at(_, cluster) {
      cluster.set('drain_end_timestamp_seconds{peer="n0"}', 1_800);
      cluster.hostDown('n0');
      cluster.hostDown('n1');
    },
    fires: ['EtcdMemberDown n1'],
  },
  {
    name: 'the cluster did not serve for 40 s',
    minutes: 4,
    at(minute, cluster) {
      if (between(minute, 1, 1.3)) cluster.quorumLost();
      if (minute < 2) return;
      cluster.set('cluster_outage_end_timestamp_seconds', 100);
      cluster.set('cluster_outage_duration_seconds{cause="paused"}', 40);
    },
    fires: ['EtcdClusterOutage'],
  },
  {
    name: 'the last outage of the cluster was an hour ago',
    minutes: 4,
    at(_, cluster) {
      cluster.set('cluster_outage_end_timestamp_seconds', -3_600);
      cluster.set('cluster_outage_duration_seconds{cause="paused"}', 40);
    },
    silent: ['EtcdClusterOutage'],
  },
  {
    name: 'quorum is lost for one minute during a planned change',
    minutes: 3,
    at(minute, cluster) {
      planned(cluster);
      if (between(minute, 1, 2)) cluster.quorumLost();
    },
    fires: ['EtcdNoQuorum'],
  },
  {
    name: 'two hosts stay down, which raises one alert',
    minutes: 20,
    at(_minute, cluster) {
      cluster.hostDown('n1');
      cluster.hostDown('n2');
      cluster.quorumLost();
      cluster.set('repair_blocked{rule="quorumLost",cause="none",needs_person="true"}', 1);
    },
    fires: ['EtcdNoQuorum'],
  },
  {
    name: 'a single member does not return from a planned restart',
    minutes: 8,
    nodes: 1,
    at(minute, cluster) {
      planned(cluster);
      if (minute >= 1) cluster.quorumLost();
    },
    fires: ['EtcdNoQuorum'],
  },
  {
    name: 'all hosts fail during a planned change',
    minutes: 15,
    at(minute, cluster) {
      planned(cluster);
      if (minute >= 1) for (const node of cluster.nodes) cluster.hostDown(node);
    },
    fires: ['EtcdClusterUnreachable'],
  },
  {
    name: 'one node is partitioned from the majority',
    minutes: 7,
    at(_minute, cluster) {
      cluster.memberDown('n0');
      cluster.health('no_quorum', 'n0');
    },
    fires: ['EtcdMemberDown n0'],
    silent: ['EtcdNoQuorum'],
  },
  {
    name: 'a host does not return, and the rolling change stops',
    minutes: 45,
    at(minute, cluster) {
      if (minute < 5) planned(cluster);
      cluster.hostDown('n2');
    },
    fires: ['EtcdMemberDown n2'],
    silent: ['EtcdAgentDown', 'EtcdPeerUnreachable'],
  },
  {
    name: 'a member stays down while a planned change keeps running',
    minutes: 32,
    at(_minute, cluster) {
      planned(cluster);
      cluster.hostDown('n2');
    },
    fires: ['EtcdMemberNotRecovering n2'],
  },
  {
    name: 'a repair is attempted every six minutes and never succeeds',
    minutes: 32,
    at(minute, cluster) {
      cluster.memberDown('n1');
      cluster.set('repair_in_progress', Number(minute % 6 === 0), 'n1');
    },
    fires: ['EtcdMemberNotRecovering n1'],
  },
  {
    name: 'both alarms stay active during a planned change',
    minutes: 6,
    at(_minute, cluster) {
      planned(cluster);
      cluster.set('alarm_active{alarm="NOSPACE"}', 1);
      cluster.set('alarm_active{alarm="CORRUPT"}', 1);
    },
    fires: ['EtcdDatabaseFull', 'EtcdDataCorrupt'],
  },
];

export const warningScenarios: readonly AlertScenario[] = [
  {
    name: 'one agent is down and another is stuck, but their members serve requests',
    minutes: 12,
    at(_minute, cluster) {
      cluster.agentDown('n1');
      cluster.set('member_healthy', undefined, 'n2');
    },
    fires: ['EtcdAgentDown n1', 'EtcdAgentDown n2'],
    silent: ['EtcdMemberDown', 'EtcdPeerUnreachable'],
  },
  {
    name: 'one link is broken',
    minutes: 12,
    at: (_minute, cluster) => cluster.set('peer_member_healthy{peer="n2"}', 0, 'n1'),
    fires: ['EtcdPeerUnreachable n1'],
    silent: ['EtcdMemberDown'],
  },
  {
    name: 'a host is down every other minute',
    minutes: 14,
    at(minute, cluster) {
      if (minute % 2 === 0) cluster.hostDown('n2');
      cluster.set('peer_repeated_outages{peer="n2"}', Number(minute >= 7), 'n0', 'n1');
    },
    fires: ['EtcdRepeatedOutages n2'],
  },
  {
    name: 'a link flaps briefly and recovers',
    minutes: 10,
    at: (minute, cluster) => cluster.set('peer_repeated_outages{peer="n2"}', Number(minute < 3), 'n0', 'n1'),
    silent: ['EtcdRepeatedOutages'],
  },
  {
    name: 'one new node is added to the targets after 30 minutes, and another never is',
    minutes: 64,
    at(minute, cluster) {
      if (minute < 30) cluster.notATarget('n1');
      cluster.notATarget('n2');
    },
    fires: ['EtcdNodeNotScraped n2'],
  },
  {
    name: 'agents need an operator',
    minutes: 12,
    at(minute, cluster) {
      cluster.set('repair_blocked{rule="dnsFailure",cause="none",needs_person="true"}', 1, 'n0');
      cluster.set('rolled_back', 1, 'n1');
      cluster.set('repairs_total{rule="rejoinDataGone"}', Math.min(minute, 3), 'n2');
    },
    fires: ['EtcdRepairBlocked n0', 'EtcdChangeRolledBack n1', 'EtcdRepeatedRepairs n2'],
  },
  {
    name: 'a pause and a pending restart are forgotten, and a scrape fails every two hours',
    minutes: 25 * 60,
    at(minute, cluster) {
      cluster.set('healing_paused', 1);
      cluster.set('restart_pending', 1, 'n1');
      cluster.set('restart_pending', Number(minute < 20 * 60), 'n2');
      if (minute % 120 === 60) for (const node of cluster.nodes) cluster.scrapeFails(node);
    },
    fires: ['EtcdHealingPaused', 'EtcdRestartPending n1'],
  },
  {
    name: 'a certificate expires in 20 days',
    minutes: 17,
    at: (_minute, cluster) => cluster.certificate(20),
    fires: ['EtcdCertificateExpiring'],
    silent: ['EtcdCertificateExpiryImminent'],
  },
  {
    name: 'a certificate expires in five days',
    minutes: 17,
    at: (_minute, cluster) => cluster.certificate(5),
    fires: ['EtcdCertificateExpiring', 'EtcdCertificateExpiryImminent'],
  },
  {
    name: 'snapshots are overdue',
    minutes: 17,
    at: (_minute, cluster) => cluster.set('snapshot_overdue{location="local"}', 1),
    fires: ['EtcdSnapshotOverdue'],
  },
  {
    name: "one agent's uploads are overdue",
    minutes: 17,
    at: (_minute, cluster) => cluster.set('snapshot_overdue{location="offsite"}', 1, 'n0'),
    fires: ['EtcdUploadOverdue'],
  },
  {
    name: 'one log archive lags, and another cannot be restored',
    minutes: 7,
    at(_minute, cluster) {
      cluster.set('archive_lag_seconds', 2);
      cluster.set('archive_unrestorable', 0);
      cluster.set('archive_lag_seconds', 61, 'n0');
      cluster.set('archive_unrestorable', 1, 'n1');
    },
    fires: ['EtcdArchiveDegraded n0', 'EtcdArchiveDegraded n1'],
  },
  {
    name: 'the log archives lag for four minutes, and then stay at the limit',
    minutes: 10,
    at: (minute, cluster) => cluster.set('archive_lag_seconds', minute < 4 ? 200 : 60),
    silent: ['EtcdArchiveDegraded'],
  },
  {
    name: 'a disk stays slow, which raises one alert',
    minutes: 22,
    at(minute, cluster) {
      cluster.slow('disk', 'n1');
      cluster.walSyncs(0, minute * 60, 'n1');
    },
    fires: ['EtcdMemberSlow n1'],
    silent: ['EtcdSlowDisk', 'EtcdRepairBlocked'],
  },
  {
    name: 'a member stays slow while the likely cause keeps changing',
    minutes: 7,
    at: (minute, cluster) => cluster.slow(minute % 2 < 1 ? 'cpu' : 'unknown', 'n1'),
    fires: ['EtcdMemberSlow n1'],
  },
  {
    name: 'a disk is slow for three minutes out of every four',
    minutes: 22,
    at(minute, cluster) {
      if (minute % 4 < 3) cluster.slow('disk', 'n1');
      cluster.walSyncs(minute * 60, minute * 30, 'n1');
    },
    fires: ['EtcdSlowDisk n1'],
    silent: ['EtcdMemberSlow'],
  },
  {
    name: 'resources run out',
    minutes: 22,
    at(minute, cluster) {
      cluster.set('database_size_bytes', 86, 'n0');
      cluster.set('host_filesystem_available_bytes{volume="data"}', 9, 'n0');
      cluster.set('host_memory_available_bytes', 4, 'n1');
      cluster.set('clock_offset_seconds{peer="n0"}', -6, 'n1');
      cluster.walSyncs(minute * 60, minute * 2, 'n2');
      cluster.setEtcd('etcd_server_leader_changes_seen_total', minute);
    },
    fires: [
      ...['EtcdQuotaNearlyFull', 'EtcdDiskNearlyFull n0', 'EtcdHostMemoryLow n1'],
      ...['EtcdClockSkew', 'EtcdSlowDisk n2', 'EtcdFrequentElections'],
    ],
  },
  {
    name: 'everything stays just within its limit',
    minutes: 64,
    at(minute, cluster) {
      cluster.set('database_size_bytes', 84);
      cluster.set('host_filesystem_available_bytes{volume="data"}', 11);
      cluster.set('host_memory_available_bytes', 6);
      cluster.set('clock_offset_seconds{peer="n0"}', -4, 'n1');
      cluster.walSyncs(minute * 600, minute * 2);
      cluster.setEtcd('etcd_server_leader_changes_seen_total', Math.floor(minute / 5));
      cluster.set('repairs_total{rule="rejoinDataGone"}', Math.min(Math.floor(minute / 10), 2));
      cluster.set('repairs_total{rule="replaceMember"}', Math.floor(minute / 10));
      cluster.set('repairs_total{rule="rejoinReplaced"}', Math.floor(minute / 10));
      cluster.set('repair_blocked{rule="defragment",cause="window",needs_person="false"}', 1);
      cluster.set('rolled_back', Number(minute < 3));
      cluster.set('restart_pending', 1);
      // A short-lived certificate.
      cluster.certificate(5, 1);
      cluster.set('snapshot_overdue{location="local"}', Number(minute < 10));
      cluster.set('snapshot_overdue{location="offsite"}', Number(minute < 10));
      if (minute < 30) cluster.notATarget('n2');
    },
    silent: [
      ...['EtcdQuotaNearlyFull', 'EtcdDiskNearlyFull', 'EtcdHostMemoryLow', 'EtcdClockSkew', 'EtcdSlowDisk'],
      ...['EtcdFrequentElections', 'EtcdRepeatedRepairs', 'EtcdRepairBlocked', 'EtcdChangeRolledBack'],
      ...['EtcdRestartPending', 'EtcdCertificateExpiring', 'EtcdCertificateExpiryImminent'],
      ...['EtcdSnapshotOverdue', 'EtcdUploadOverdue', 'EtcdNodeNotScraped'],
    ],
  },
];
