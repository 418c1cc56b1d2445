/** The series that one scrape of a cluster returns. It starts out healthy, and a scenario applies faults to it. */

const day = 86_400;

export class ClusterMetricSamples {
  /** Values by node, and then by metric name and labels. */
  private readonly values = new Map<string, Map<string, number>>();

  constructor(
    private readonly name: string,
    readonly nodes: readonly string[],
    seconds: number,
  ) {
    for (const node of nodes) this.values.set(node, new Map([['up', 1]]));
    const healthy = {
      ...{ member_expected: 1, member_healthy: 1, cluster_voters: nodes.length },
      ...{ planned_change_in_progress: 0, repair_in_progress: 0, healing_paused: 0 },
      ...{ rolled_back: 0, restart_pending: 0, 'repairs_total{rule="rejoinDataGone"}': 0 },
      ...{ 'alarm_active{alarm="NOSPACE"}': 0, 'alarm_active{alarm="CORRUPT"}': 0 },
      ...{ database_size_bytes: 10, database_quota_bytes: 100 },
      ...{ host_memory_available_bytes: 50, host_memory_total_bytes: 100 },
      'host_filesystem_available_bytes{volume="data"}': 50,
      'host_filesystem_size_bytes{volume="data"}': 100,
    };
    for (const [metric, value] of Object.entries(healthy)) this.set(metric, value);
    for (const peer of nodes) {
      this.setForPeers(peer, 'peer_agent_up', 1);
      this.setForPeers(peer, 'peer_member_healthy', 1);
      this.setForPeers(peer, 'clock_offset_seconds', 0.01);
    }
    this.health('healthy');
    this.certificate(3_650);
    this.setEtcd('etcd_server_leader_changes_seen_total', 1);
    this.walSyncs(seconds, 0);
    this.slow(undefined);
  }

  /** Sets an agent metric on the given nodes, or on all of them. An undefined value removes the series. */
  set(metric: string, value: number | undefined, ...nodes: string[]): void {
    this.setEtcd(`etcd_agent_${metric}`, value, ...nodes);
  }

  setEtcd(metric: string, value: number | undefined, ...nodes: string[]): void {
    for (const node of nodes.length === 0 ? this.nodes : nodes) {
      const values = this.values.get(node)!;
      if (value === undefined) values.delete(metric);
      else if (values.get('up') === 1) values.set(metric, value);
    }
  }

  health(state: 'healthy' | 'degraded' | 'no_quorum', ...nodes: string[]): void {
    for (const each of ['healthy', 'degraded', 'no_quorum'])
      this.set(`cluster_health{state="${each}"}`, Number(each === state), ...nodes);
  }

  /** The server certificate expires `days` after the scenario starts, and is urgent for its last `urgentDays`. */
  certificate(days: number, urgentDays = 30): void {
    this.set('certificate_expiry_timestamp_seconds{certificate="server"}', days * day);
    this.set('certificate_renewal_timestamp_seconds{certificate="server"}', (days - urgentDays) * day);
  }

  /** Sets the total number of fast and slow WAL syncs. */
  walSyncs(fast: number, slow: number, ...nodes: string[]): void {
    const buckets = { '0.008': fast, '0.512': fast, '1.024': fast + slow, '+Inf': fast + slow };
    for (const [le, count] of Object.entries(buckets))
      this.setEtcd(`etcd_disk_wal_fsync_duration_seconds_bucket{le="${le}"}`, count, ...nodes);
  }

  /** Sets the agents' verdict. Without a cause, the members are not slow. */
  slow(cause: string | undefined, ...nodes: string[]): void {
    for (const each of ['disk', 'cpu', 'network', 'load', 'unknown'])
      this.set(`member_slow{cause="${each}"}`, Number(each === cause), ...nodes);
    this.set('member_slow_latency_seconds', cause === undefined ? undefined : 0.302, ...nodes);
    if (cause !== undefined)
      this.set('repair_blocked{rule="slowMember",cause="none",needs_person="true"}', 1, ...nodes);
  }

  /** Adds a healthy node that reports one wait, and is named after its rule. */
  addWaitingNode(rule: string, needsOperator: boolean): void {
    this.values.set(rule, new Map([['up', 1]]));
    this.set('member_healthy', 1, rule);
    this.set(`repair_blocked{rule="${rule}",cause="none",needs_person="${needsOperator}"}`, 1, rule);
  }

  memberDown(node: string): void {
    this.set('member_healthy', 0, node);
    this.setForPeers(node, 'peer_member_healthy', 0);
    this.health('degraded');
  }

  quorumLost(): void {
    for (const node of this.nodes) this.memberDown(node);
    this.health('no_quorum');
  }

  scrapeFails(node: string): void {
    this.values.set(node, new Map([['up', 0]]));
  }

  agentDown(node: string): void {
    this.scrapeFails(node);
    this.setForPeers(node, 'peer_agent_up', 0);
  }

  hostDown(node: string): void {
    this.agentDown(node);
    this.memberDown(node);
  }

  notATarget(node: string): void {
    this.values.set(node, new Map());
  }

  /** Returns the values by series, with the labels that the exported jobs add. */
  series(): [string, number][] {
    return [...this.values].flatMap(([node, values]) =>
      [...values].map(([series, value]): [string, number] => {
        const [metric, labels = '}'] = series.split('{') as [string, string?];
        const job = /^(up$|etcd_agent_)/.test(metric) ? 'etcd-agent' : 'etcd';
        return [
          `${metric}{job="${job}/${this.name}",etcd_cluster="${this.name}",node="${node}",${labels}`,
          value,
        ];
      }),
    );
  }

  private setForPeers(peer: string, metric: string, value: number): void {
    for (const node of this.nodes) if (node !== peer) this.set(`${metric}{peer="${peer}"}`, value, node);
  }
}
