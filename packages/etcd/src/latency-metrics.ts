/** Extracts the few counters that explain a slow member from etcd's metrics. etcd 3.3 to 3.7 name them alike. */

/** The total duration and the number of the observations in a histogram. */
export interface HistogramTotals {
  readonly seconds: number;
  readonly count: number;
}

/** All values are totals since etcd started, except for `isLeader` and `pendingProposals`. */
export interface LatencyMetrics {
  readonly isLeader: boolean;
  readonly sync: HistogramTotals;
  readonly commit: HistogramTotals;
  /** By member ID, as 16 hex digits. etcd adds an observation about every 30 s. */
  readonly roundTrips: Readonly<Record<string, HistogramTotals>>;
  readonly pendingProposals: number;
  readonly appliedIndex: number;
  readonly walBytes: number;
  readonly sentBytes: number;
  readonly cpuSeconds: number;
}

const roundTrip = 'etcd_network_peer_round_trip_time_seconds';

/** Returns undefined if the text is not etcd's metrics. Searches instead of parsing, because it has 1,500 lines. */
export function parseLatencyMetrics(text: string): LatencyMetrics | undefined {
  const value = (series: string) => {
    const at = text.indexOf(`\n${series} `);
    const start = at + series.length + 2;
    return at < 0 ? 0 : Number.parseFloat(text.slice(start, start + 40)) || 0;
  };
  const timing = (name: string, labels = ''): HistogramTotals => ({
    seconds: value(`${name}_sum${labels}`),
    count: value(`${name}_count${labels}`),
  });
  if (!text.includes('\netcd_server_is_leader ')) return undefined;
  const peers = [...text.matchAll(/\netcd_network_peer_round_trip_time_seconds_sum(\{To="(\w+)"\})/g)];
  return {
    isLeader: value('etcd_server_is_leader') === 1,
    sync: timing('etcd_disk_wal_fsync_duration_seconds'),
    commit: timing('etcd_disk_backend_commit_duration_seconds'),
    roundTrips: Object.fromEntries(
      peers.map(([, labels, id]) => [id!.padStart(16, '0'), timing(roundTrip, labels)]),
    ),
    pendingProposals: Math.max(0, value('etcd_server_proposals_pending')),
    appliedIndex: value('etcd_server_proposals_applied_total'),
    walBytes: value('etcd_disk_wal_write_bytes_total'),
    sentBytes: value('etcd_network_client_grpc_sent_bytes_total'),
    cpuSeconds: value('process_cpu_seconds_total'),
  };
}
