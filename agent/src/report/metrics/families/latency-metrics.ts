/** Metrics about the local member's latency, and the agent's verdict that it is slow. */
import { slowCauses } from '@etcd-agent/protocol';
import { currentAssessment, type MetricInputs, type MetricTable } from './metric-inputs.js';

export function latencyMetrics(facts: MetricInputs): MetricTable {
  const { figures, delayMs, slow } = currentAssessment(facts)?.observed.latency.own ?? {};
  // Unlike `seconds`, this keeps fractions of a millisecond.
  const divided = (value: number | null | undefined, by: number) =>
    typeof value === 'number' ? Number((value / by).toFixed(6)) : undefined;
  const durations = {
    wal_sync: figures?.syncMs,
    commit: figures?.commitMs,
    round_trip: figures?.roundTripMs,
    response: figures?.responseMs,
    read: figures?.readMs,
  };
  return {
    member_slow: [
      'Whether the local member is slow, by likely cause. At most one cause is 1.',
      slowCauses.map((cause) => [{ cause }, figures && slow?.cause === cause]),
    ],
    member_slow_latency_seconds: [
      'The latency that makes the local member slow. Absent unless it is slow.',
      divided(slow?.latencyMs, 1_000),
    ],
    member_delay_seconds: [
      'The delay that the local member adds by itself, comparable between members.',
      divided(delayMs, 1_000),
    ],
    member_latency_seconds: [
      "The latest reading of the operation's duration on the local member.",
      Object.entries(durations).map(([operation, ms]) => [{ operation }, divided(ms, 1_000)]),
    ],
    host_pressure_ratio: [
      'The share of the last 10 seconds in which a task waited for the resource.',
      [
        [{ resource: 'cpu' }, divided(figures?.cpuPressure, 100)],
        [{ resource: 'io' }, divided(figures?.ioPressure, 100)],
      ],
    ],
  };
}
