/** The definition of an alert, and the selectors from which its expression is built. */
import type { Condition } from '@etcd-agent/protocol';
import { scrapeJobNames } from './scrape-config.js';

export interface AlertRule {
  /** Also the heading of the alert's section in docs/alerts.md. */
  readonly name: string;
  readonly severity: 'critical' | 'warning';
  /** How long the expression must be true, as a Prometheus duration. */
  readonly for: string;
  /** A Prometheus template. The cluster name is added in front of it. */
  readonly summary: string;
  readonly expr: string;
}

/** The parts of a rule that the table of conditions defines. */
export function alertOf({
  alert,
  severity,
  alertDelay,
}: Condition): Pick<AlertRule, 'name' | 'severity' | 'for'> {
  return { name: alert, severity, for: alertDelay };
}

/** Returns a PromQL selector that is restricted to one cluster. `matchers` are further label matchers. */
type Selector = (metric: string, ...matchers: string[]) => string;

export interface MetricSelectors {
  /** Selects an agent metric by its name without the `etcd_agent_` prefix. */
  readonly agent: Selector;
  /** Selects one of etcd's own metrics by its full name. */
  readonly etcd: Selector;
  /** The `up` series of the agent job. */
  readonly agentUp: string;
  /** A matcher for the cluster label. */
  readonly inCluster: string;
}

export function metricSelectorsFor(cluster: string): MetricSelectors {
  const jobs = scrapeJobNames(cluster);
  const select = (job: string, metric: string, matchers: readonly string[]) =>
    `${metric}{${[`job=${JSON.stringify(job)}`, ...matchers].join(', ')}}`;
  return {
    agent: (metric, ...matchers) => select(jobs.agent, `etcd_agent_${metric}`, matchers),
    etcd: (metric, ...matchers) => select(jobs.etcd, metric, matchers),
    agentUp: select(jobs.agent, 'up', []),
    inCluster: `etcd_cluster=${JSON.stringify(cluster)}`,
  };
}

/** Joins the lines of an expression. */
export function joinLines(...parts: string[]): string {
  return parts.join('\n');
}

/** The latest recent sample. A failed scrape would otherwise end the series and restart a long `for` period. */
export function latestSampleExpr(selector: string): string {
  return `last_over_time(${selector}[5m])`;
}
