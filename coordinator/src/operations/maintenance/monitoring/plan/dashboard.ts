/** Generates the Grafana dashboard. It is the same for every cluster, which a variable selects. */

const inCluster = '{etcd_cluster="$cluster"}';
const agent = (metric: string) => `etcd_agent_${metric}${inCluster}`;
const rate = (metric: string) => `rate(${metric}${inCluster}[$__rate_interval])`;
const latency = (operation: string) =>
  `etcd_agent_member_latency_seconds{etcd_cluster="$cluster", operation="${operation}"}`;
const inState = (state: string) =>
  `max(etcd_agent_cluster_health{etcd_cluster="$cluster", state="${state}"})`;

/** The best value that any other agent reports about each node. */
const aboutPeers = (expr: string): string =>
  `max by (node) (label_replace(max by (peer) (${expr}), "node", "$1", "peer", "(.+)"))`;
const blocked = (matchers: string): string =>
  `max by (node) (etcd_agent_repair_blocked{etcd_cluster="$cluster", needs_person="true", ${matchers}})`;
const firstOf = (...exprs: string[]): string => exprs.map((expr) => `(${expr})`).join(' or ');

const hostDown = `${aboutPeers(`${agent('peer_agent_up')} + ${agent('peer_member_healthy')}`)} == 0`;
const drained = aboutPeers(agent('drain_end_timestamp_seconds'));
/** `person_needed` is set on the agents that report a fault, which are the survivors if the fault is another host's. */
const needsOperator = firstOf(
  `${hostDown} unless on (node) ${drained}`,
  `${aboutPeers(agent('peer_repeated_outages'))} == 1`,
  blocked('rule!~"hostSilent|repeatedOutages|quorumLost"'),
  blocked('cause="linkDown"'),
  `${blocked('rule="quorumLost"')} unless on () (${hostDown})`,
);
const serves = `max by (node) (${agent('member_healthy')} or ${aboutPeers(agent('peer_member_healthy'))})`;
/** Worst first. A node has the first state whose expression returns it. */
const nodeStates: Readonly<Record<string, string>> = {
  Unreachable: `${hostDown} unless on (node) ${drained}`,
  'Needs an operator': needsOperator,
  Drained: drained,
  'Not serving': `${serves} == 0`,
  'No agent': `${aboutPeers(agent('peer_agent_up'))} == 0`,
  Healthy: serves,
};
const nodeState = firstOf(...Object.values(nodeStates).map((expr, value) => `0 * (${expr}) + ${value}`));

/** The panels of a row share its width equally. */
const rows: readonly (readonly Panel[])[] = [
  [
    stat('Health', `2 * ${inState('healthy')} > 0 or ${inState('degraded')}`, {
      colors: ['red', [1, 'orange'], [2, 'green']],
      names: ['No quorum', 'Degraded', 'Healthy'],
    }),
    stat('Failures tolerated', `max(${agent('cluster_failures_tolerated')})`, {
      colors: ['orange', [1, 'green']],
    }),
    stat('Nodes needing an operator', `count(${needsOperator}) or 0 * count(${agent('person_needed')})`, {
      colors: ['green', [1, 'red']],
    }),
    stat('Repairs in 24 hours', `round(sum(increase(${agent('repairs_total')}[24h])))`, {
      colors: ['text', [3, 'orange']],
    }),
    stat('Age of the newest snapshot', `min(${agent('snapshot_age_seconds')})`, {
      unit: 's',
      colors: ['text'],
      noValue: 'None',
    }),
    stat('Next certificate expiry', `min(${agent('certificate_expiry_timestamp_seconds')}) - time()`, {
      unit: 's',
      colors: ['red', [30 * 86_400, 'text']],
    }),
  ],
  [
    stat('Nodes', `sort(${nodeState})`, {
      colors: ['red', [2, 'orange'], [5, 'green']],
      names: Object.keys(nodeStates),
      legend: '{{node}}',
    }),
  ],
  [
    graph('Voters', 'none', {
      healthy: `max(${agent('cluster_voters_healthy')})`,
      'needed for quorum': `floor(max(${agent('cluster_voters')}) / 2) + 1`,
    }),
    graph('Leader', 'none', { '{{node}}': agent('member_leader') }),
    graph('Agent activity', 'none', {
      repairs: `sum(${agent('repair_in_progress')})`,
      'planned change': `max(${agent('planned_change_in_progress')})`,
      paused: `max(${agent('healing_paused')})`,
      'pending restarts': `sum(${agent('restart_pending')})`,
    }),
  ],
  [
    graph('Slow members', 'none', { '{{node}}': `max by (node) (${agent('member_slow')})` }),
    graph('Member delay', 's', { '{{node}}': agent('member_delay_seconds') }),
    graph('Pending proposals', 'none', { '{{node}}': `etcd_server_proposals_pending${inCluster}` }),
  ],
  [
    graph('WAL sync, mean', 's', { '{{node}}': latency('wal_sync') }),
    graph('Backend commit, mean', 's', { '{{node}}': latency('commit') }),
    graph('Peer round trip', 's', { '{{node}}': latency('round_trip') }),
  ],
  [
    graph('Database size', 'bytes', {
      '{{node}}': agent('database_size_bytes'),
      'in use': `max(${agent('database_in_use_bytes')})`,
    }),
    // On the same axis, the quota would flatten a small database.
    graph('Quota used', 'percentunit', {
      '{{node}}': `${agent('database_size_bytes')} / ${agent('database_quota_bytes')}`,
    }),
    graph('Raft proposals', 'ops', {
      committed: `max(${rate('etcd_server_proposals_committed_total')})`,
      failed: `sum(${rate('etcd_server_proposals_failed_total')})`,
    }),
    graph('WAL sync, 99th percentile', 's', {
      '{{node}}': `histogram_quantile(0.99, ${rate('etcd_disk_wal_fsync_duration_seconds_bucket')})`,
    }),
  ],
  [
    graph('Watchers', 'none', { '{{node}}': `etcd_debugging_mvcc_watcher_total${inCluster}` }),
    graph('Watch streams', 'none', { '{{node}}': `etcd_debugging_mvcc_watch_stream_total${inCluster}` }),
    graph('etcd memory', 'bytes', { '{{node}}': `process_resident_memory_bytes${inCluster}` }),
  ],
  [
    graph('Free space on the fullest disk', 'percentunit', {
      '{{node}}': `min by (node) (${agent('host_filesystem_available_bytes')} / ${agent('host_filesystem_size_bytes')})`,
    }),
    graph('Log archive lag', 's', { '{{node}}': agent('archive_lag_seconds') }),
    graph('Available memory', 'bytes', { '{{node}}': agent('host_memory_available_bytes') }),
    graph('Load per CPU', 'none', { '{{node}}': agent('host_load_per_cpu') }),
  ],
];

const gridColumns = 24;
const datasource = { type: 'prometheus', uid: `\${datasource}` };

export function grafanaDashboard() {
  const positioned = rows.flatMap((row, index) => {
    const y = rows.slice(0, index).reduce((sum, above) => sum + above[0]!.height, 0);
    const w = gridColumns / row.length;
    return row.map(({ height, model }, column) => ({
      ...model,
      gridPos: { x: column * w, y, w, h: height },
    }));
  });
  return {
    uid: 'etcd-agent',
    title: 'etcd clusters',
    tags: ['etcd'],
    schemaVersion: 39,
    graphTooltip: 1,
    refresh: '30s',
    time: { from: 'now-6h', to: 'now' },
    templating: {
      list: [
        { name: 'datasource', label: 'Data source', type: 'datasource', query: 'prometheus' },
        {
          name: 'cluster',
          label: 'Cluster',
          type: 'query',
          datasource,
          query: 'label_values(etcd_agent_build_info, etcd_cluster)',
          refresh: 2,
          sort: 1,
        },
      ],
    },
    panels: positioned.map((panel, index) => ({ id: index + 1, datasource, ...panel })),
  };
}

interface Panel {
  /** In grid units. */
  readonly height: number;
  readonly model: Readonly<Record<string, unknown>>;
}

interface StatOptions {
  readonly unit?: string;
  /** The base color, followed by the colors that apply from a value upward. */
  readonly colors: readonly [string, ...(readonly [number, string])[]];
  /** The text to show for the values 0, 1, 2 and so on. */
  readonly names?: readonly string[];
  readonly noValue?: string;
  /** Shows one value for each series, with this name. */
  readonly legend?: string;
}

/** A single current value. The query is instant, so the panel never shows an old value as the current one. */
function stat(title: string, expr: string, options: StatOptions): Panel {
  const { unit = 'none', colors, names, noValue = 'Unknown', legend } = options;
  const [base, ...higher] = colors;
  const steps = [{ value: null, color: base }, ...higher.map(([value, color]) => ({ value, color }))];
  const texts = Object.fromEntries((names ?? []).map((text, value) => [value, { text }]));
  return {
    height: 4,
    model: {
      type: 'stat',
      title,
      targets: [{ refId: 'A', expr, instant: true, ...(legend && { legendFormat: legend }) }],
      fieldConfig: {
        defaults: {
          unit,
          noValue,
          thresholds: { mode: 'absolute', steps },
          mappings: names === undefined ? [] : [{ type: 'value', options: texts }],
        },
        overrides: [],
      },
      options: {
        graphMode: 'none',
        reduceOptions: { calcs: ['lastNotNull'] },
        ...(legend && { textMode: 'value_and_name' }),
      },
    },
  };
}

/** A time series graph. `queries` maps each legend format to its expression. */
function graph(title: string, unit: string, queries: Readonly<Record<string, string>>): Panel {
  return {
    height: 8,
    model: {
      type: 'timeseries',
      title,
      // Keeps `$__rate_interval` long enough to contain several scrapes.
      interval: '15s',
      targets: Object.entries(queries).map(([legendFormat, expr], index) => ({
        refId: String.fromCharCode(65 + index),
        expr,
        legendFormat,
      })),
      fieldConfig: { defaults: { unit, min: 0, custom: { showPoints: 'never' } }, overrides: [] },
      options: { legend: { displayMode: 'list', placement: 'bottom' }, tooltip: { mode: 'multi' } },
    },
  };
}
