/** Assembles the Prometheus rule file. Its rules select one cluster, so several clusters' files can be loaded together. */
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { metricSelectorsFor } from './alert.js';
import { availabilityAlerts } from './availability-alerts.js';
import { firstCommands } from './first-commands.js';
import { expiryAlerts, healingAlerts, resourceAlerts } from './maintenance-alerts.js';
import { scrapeInterval, scrapeJobNames } from './scrape-config.js';
import { waitAlerts } from './wait-alerts.js';

/** Where the coordinator's package installs docs/alerts.md. */
const installedDocs = 'file:///usr/share/doc/etcd-coordinator/alerts.md';

export function prometheusRuleFile(cluster: string, docsUrl = installedDocs) {
  const selectors = metricSelectorsFor(cluster);
  const alerts = [availabilityAlerts, waitAlerts, healingAlerts, expiryAlerts, resourceAlerts].flatMap(
    (define) => define(selectors),
  );
  const rules = alerts.map((alert) => ({
    alert: alert.name,
    expr: alert.expr,
    for: alert.for,
    labels: { severity: alert.severity },
    annotations: {
      summary: `etcd cluster {{ $labels.etcd_cluster }}: ${alert.summary}`,
      // The link to the installed copy opens only on the coordinator host.
      description: `On the coordinator host, run: ${coordinator()} ${firstCommands[alert.name]?.replaceAll('NODE', '{{ $labels.node }}')}\nFor the next steps, see the section ${alert.name} in alerts.md of the etcd-coordinator manual.`,
      runbook_url: `${docsUrl}#${alert.name.toLowerCase()}`,
    },
  }));
  return { groups: [{ name: scrapeJobNames(cluster).agent, interval: scrapeInterval, rules }] };
}
