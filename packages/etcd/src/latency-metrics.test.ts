import { expect, test } from 'vitest';
import { parseLatencyMetrics } from './latency-metrics.js';

test('the counters are found by their whole name, and peer IDs are padded', () => {
  const text = `# HELP etcd_disk_wal_fsync_duration_seconds The latency distributions of fsync called by WAL.
etcd_disk_wal_fsync_duration_seconds_bucket{le="0.001"} 3
etcd_disk_wal_fsync_duration_seconds_sum 0.25
etcd_disk_wal_fsync_duration_seconds_count 50
etcd_network_peer_round_trip_time_seconds_sum{To="e9e05c52164694d"} 0.5
etcd_network_peer_round_trip_time_seconds_count{To="e9e05c52164694d"} 4
# TYPE etcd_server_is_leader gauge
etcd_server_is_leader 1
etcd_server_proposals_applied_total 1.234567e+06
etcd_server_proposals_pending NaN
`;
  expect(parseLatencyMetrics(text)).toMatchObject({
    isLeader: true,
    sync: { seconds: 0.25, count: 50 },
    commit: { seconds: 0, count: 0 },
    roundTrips: { '0e9e05c52164694d': { seconds: 0.5, count: 4 } },
    appliedIndex: 1_234_567,
    pendingProposals: 0,
  });
});

test('an error page yields no counters', () => {
  expect(parseLatencyMetrics('404 page not found\n')).toBeUndefined();
});
