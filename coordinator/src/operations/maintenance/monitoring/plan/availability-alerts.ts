/**
 * Alerts on quorum, members and agents. A rolling change keeps the cluster degraded for as long as it runs, so no rule
 * alerts on the number of healthy members. Each member has its own timer instead.
 */
import { conditions } from '@etcd-agent/protocol';
import { type AlertRule, alertOf, joinLines, type MetricSelectors } from './alert.js';

export function availabilityAlerts({ agent, agentUp, inCluster }: MetricSelectors): AlertRule[] {
  // An agent in a minority partition reports no quorum, so one agent that sees a quorum outweighs the others.
  const quorum = `max by (etcd_cluster) (${agent('cluster_health', 'state!="no_quorum"')})`;
  const aboutPeers = (metric: string) =>
    `label_replace(max by (etcd_cluster, peer) (${agent(metric)}), "node", "$1", "peer", "(.+)")`;
  // The peers' reports cover a host whose agent is down.
  const memberDown = joinLines(
    'max by (etcd_cluster, node) (',
    `  ${agent('member_healthy')}`,
    `  or ${aboutPeers('peer_member_healthy')}`,
    ') == 0',
  );
  const unlessDrained = `unless on (etcd_cluster, node) ${aboutPeers('drain_end_timestamp_seconds')}`;
  const downAndUnattended = joinLines(
    memberDown,
    unlessDrained,
    `and on (etcd_cluster) ${quorum} == 1`,
    `unless on (etcd_cluster) ${agent('healing_paused')} == 1`,
  );
  const planned = (window: string) => `max_over_time(${agent('planned_change_in_progress')}[${window}]) == 1`;
  const repairing = (window: string) => `max_over_time(${agent('repair_in_progress')}[${window}]) == 1`;
  const alarm = (type: string) => `max by (etcd_cluster) (${agent('alarm_active', `alarm="${type}"`)}) == 1`;

  return [
    {
      ...alertOf(conditions.quorumLost),
      summary: 'the cluster has no quorum and cannot accept writes',
      // A cluster of one or two members loses its quorum during every restart.
      expr: joinLines(
        `${quorum} == 0`,
        'unless on (etcd_cluster) (',
        `  ${agent('cluster_voters')} < 3`,
        `  and on (etcd_cluster) ${planned('1m')}`,
        `  and on (etcd_cluster) max_over_time(${agent('cluster_health', 'state!="no_quorum"')}[5m]) == 1`,
        ')',
      ),
    },
    {
      name: 'EtcdClusterUnreachable',
      severity: 'critical',
      for: '3m',
      summary: 'no agent reports the health of the cluster',
      expr: `absent(${agent('cluster_health', inCluster)})`,
    },
    {
      name: 'EtcdClusterOutage',
      severity: 'warning',
      for: '0s',
      summary:
        'the cluster did not serve for up to {{ $value | humanizeDuration }} (cause: {{ $labels.cause }})',
      // It outlasts the outage, because Alertmanager drops an alert that is resolved within its group wait.
      expr: joinLines(
        'max by (etcd_cluster, cause) (',
        `  ${agent('cluster_outage_duration_seconds')}`,
        `  and on (etcd_cluster, node) time() - ${agent('cluster_outage_end_timestamp_seconds')} < 900`,
        ')',
      ),
    },
    {
      ...alertOf(conditions.memberDown),
      summary: 'the member on {{ $labels.node }} is down, and no repair or planned change is in progress',
      expr: joinLines(
        downAndUnattended,
        `unless on (etcd_cluster) ${planned('2m')}`,
        `unless on (etcd_cluster, node) ${repairing('2m')}`,
      ),
    },
    {
      ...alertOf(conditions.repairOverdue),
      summary:
        'the member on {{ $labels.node }} is still down after 30 minutes of a repair or planned change',
      // The window is longer than EtcdMemberDown's window and delay together, so intermittent attempts cannot evade both.
      expr: joinLines(
        downAndUnattended,
        'and on (etcd_cluster) (',
        `  ${repairing('10m')}`,
        `  or ${planned('10m')}`,
        ')',
      ),
    },
    {
      ...alertOf(conditions.noSpace),
      summary: 'the NOSPACE alarm is active, and etcd rejects writes',
      expr: alarm('NOSPACE'),
    },
    {
      ...alertOf(conditions.disarmCorrupt),
      summary: 'the CORRUPT alarm is active, and etcd rejects requests',
      expr: alarm('CORRUPT'),
    },
    {
      ...alertOf(conditions.agentDown),
      summary: 'the agent on {{ $labels.node }} is down or does not report the health of its member',
      // An agent omits `member_healthy` if its healing loop is stuck.
      expr: joinLines(
        `max by (etcd_cluster, node) (${agentUp})`,
        `unless on (etcd_cluster, node) ${agent('member_healthy')}`,
        `unless on (etcd_cluster, node) ${agent('member_expected')} == 0`,
        `unless on (etcd_cluster, node) ${memberDown}`,
        unlessDrained,
        `and on (etcd_cluster) ${agent('cluster_health')}`,
      ),
    },
    {
      ...alertOf(conditions.repeatedOutages),
      summary: '{{ $labels.node }} has repeated outages',
      expr: `max by (etcd_cluster, node) (${aboutPeers('peer_repeated_outages')}) == 1`,
    },
    {
      name: 'EtcdPeerUnreachable',
      severity: 'warning',
      for: '10m',
      summary: '{{ $labels.node }} cannot reach {{ $labels.peer }}, although both are running',
      expr: joinLines(
        `min by (etcd_cluster, node, peer) (${agent('peer_agent_up')} * ${agent('peer_member_healthy')}) == 0`,
        `and on (etcd_cluster, peer) label_replace(${agent('member_healthy')} == 1, "peer", "$1", "node", "(.+)")`,
      ),
    },
    {
      name: 'EtcdNodeNotScraped',
      severity: 'warning',
      for: '1h',
      summary: '{{ $labels.node }} is missing from the Prometheus targets',
      expr: joinLines(
        `max by (etcd_cluster, node) (${aboutPeers('peer_agent_up')})`,
        `unless on (etcd_cluster, node) ${agentUp}`,
      ),
    },
  ];
}
