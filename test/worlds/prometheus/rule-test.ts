/** Converts a scenario to the input of `promtool test rules`. */
import type { AlertScenario } from './alert-scenarios.js';
import { ClusterMetricSamples } from './sampled-cluster.js';

/** The test lists every alert that fired at any time. `neighbour` names a healthy cluster in the same Prometheus. */
export function alertRuleTest(
  scenario: AlertScenario,
  ruleFiles: readonly string[],
  name: string,
  neighbour?: string,
) {
  const { minutes, nodes = 3, fires = [] } = scenario;
  // Long scenarios are sampled less often, to save time.
  const stepSeconds = minutes <= 8 ? 15 : minutes <= 120 ? 60 : 240;
  const names = Array.from({ length: nodes }, (_, index) => `n${index}`);
  const scrapes = Array.from({ length: Math.floor((minutes * 60) / stepSeconds) + 1 }, (_, step) => {
    const seconds = step * stepSeconds;
    const cluster = new ClusterMetricSamples(name, names, seconds);
    scenario.at(seconds / 60, cluster);
    const others =
      neighbour === undefined ? [] : new ClusterMetricSamples(neighbour, names, seconds).series();
    return new Map([...cluster.series(), ...others]);
  });
  const allSeries = new Set(scrapes.flatMap((scrape) => [...scrape.keys()]));
  const expected = fires.map((each) => {
    const [alert, node = ''] = each.split(' ');
    const nodeLabel = node === '' ? '' : `, node="${node}"`;
    return { labels: `{alertname="${alert}", etcd_cluster="${name}"${nodeLabel}}`, value: 1 };
  });
  return {
    rule_files: ruleFiles,
    evaluation_interval: `${stepSeconds}s`,
    tests: [
      {
        interval: `${stepSeconds}s`,
        input_series: [...allSeries].map((series) => ({
          series,
          values: scrapes.map((scrape) => scrape.get(series) ?? 'stale').join(' '),
        })),
        promql_expr_test: [
          {
            expr: `max by (alertname, etcd_cluster, node) (max_over_time(ALERTS{alertstate="firing"}[${minutes + 1}m]))`,
            eval_time: `${minutes}m`,
            exp_samples: expected,
          },
        ],
      },
    ],
  };
}
