/** Computes all metrics from the facts. Label values come from closed sets or are node names. */
import { backupMetrics } from './backup-metrics.js';
import { clusterMetrics } from './cluster-metrics.js';
import { healingMetrics } from './healing-metrics.js';
import { latencyMetrics } from './latency-metrics.js';
import type { MetricInputs, MetricSeries, MetricTable } from './metric-inputs.js';
import { nodeMetrics } from './node-metrics.js';

interface Family {
  readonly name: string;
  readonly help: string;
  /** Never empty. */
  readonly samples: readonly { readonly labels: MetricSeries[0]; readonly value: number }[];
}

export function allMetrics(facts: MetricInputs): MetricTable {
  return {
    ...clusterMetrics(facts),
    ...latencyMetrics(facts),
    ...healingMetrics(facts),
    ...backupMetrics(facts),
    ...nodeMetrics(facts),
  };
}

export function metricFamilies(facts: MetricInputs): Family[] {
  return Object.entries(allMetrics(facts)).flatMap(([name, [help, values]]) => {
    const series: readonly MetricSeries[] = typeof values === 'object' ? values : [[{}, values]];
    const samples = series.flatMap(([labels, value]) =>
      Number.isFinite(Number(value)) ? [{ labels, value: Number(value) }] : [],
    );
    return samples.length === 0 ? [] : [{ name: `etcd_agent_${name}`, help, samples }];
  });
}
