/** Formats the metrics in Prometheus's text format. */
import Counter from 'prom-client/lib/counter.js';
import Gauge from 'prom-client/lib/gauge.js';
import Registry from 'prom-client/lib/registry.js';
import { metricFamilies } from './families/families.js';
import type { MetricInputs } from './families/metric-inputs.js';

/** Each scrape gets its own registry, so that no series outlives its cause and concurrent scrapes do not mix. */
export async function renderMetrics(facts: MetricInputs): Promise<{ contentType: string; text: string }> {
  const registry = new Registry();
  for (const { name, help, samples } of metricFamilies(facts)) {
    const options = { name, help, labelNames: Object.keys(samples[0]!.labels), registers: [registry] };
    if (name.endsWith('_total')) {
      const counter = new Counter(options);
      for (const { labels, value } of samples) counter.inc(labels, value);
    } else {
      const gauge = new Gauge(options);
      for (const { labels, value } of samples) gauge.set(labels, value);
    }
  }
  return { contentType: registry.contentType, text: await registry.metrics() };
}
