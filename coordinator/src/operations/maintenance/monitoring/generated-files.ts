/** Renders the exported files, except for the certificate and its key. */
import { stringify } from 'yaml';
import { grafanaDashboard } from './plan/dashboard.js';
import { prometheusRuleFile } from './plan/rules.js';
import {
  etcdMixinSettings,
  monitoringFileNames,
  scrapeConfig,
  scrapeTargetGroups,
  standalonePrometheusConfig,
} from './plan/scrape-config.js';

export interface MonitoringFileInputs {
  readonly cluster: string;
  readonly nodes: Parameters<typeof scrapeTargetGroups>[1];
  /** The CA bundle that verifies the agents. */
  readonly authority: string;
  /** The absolute path of the directory on the Prometheus host. */
  readonly hostDirectory?: string | undefined;
  readonly docsUrl?: string | undefined;
}

/** Returns the contents by file name. */
export function generateMonitoringFiles(inputs: MonitoringFileInputs): ReadonlyMap<string, string> {
  const { cluster, nodes, authority, hostDirectory, docsUrl } = inputs;
  const usage =
    hostDirectory === undefined
      ? 'List this file under scrape_config_files (Prometheus 2.43 or later). Paths are relative to this file.'
      : 'List this file under scrape_config_files, or copy the jobs into your scrape_configs.';
  const mixin = [
    "If Prometheus also loads etcd's own rules (etcd-mixin), generate them with this _config:",
    ...etcdMixinSettings.map((line) => `  ${line}`),
  ];
  return new Map([
    [monitoringFileNames.ca, authority],
    [monitoringFileNames.targets, json(scrapeTargetGroups(cluster, nodes))],
    [
      monitoringFileNames.scrape,
      yaml(
        `Scrape jobs for etcd cluster ${cluster}.`,
        [usage, ...mixin],
        scrapeConfig(cluster, hostDirectory),
      ),
    ],
    [
      monitoringFileNames.rules,
      yaml(
        `Alert rules for etcd cluster ${cluster}.`,
        ['List this file under rule_files.'],
        prometheusRuleFile(cluster, docsUrl),
      ),
    ],
    [
      monitoringFileNames.prometheus,
      yaml(
        `A complete Prometheus configuration for etcd cluster ${cluster}.`,
        ['To send notifications, add an alerting section that names your Alertmanager.'],
        standalonePrometheusConfig(cluster),
      ),
    ],
    [monitoringFileNames.dashboard, json(grafanaDashboard())],
  ]);
}

function json(value: unknown): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}

function yaml(title: string, usage: readonly string[], value: unknown): string {
  const comment = [title, ...usage].map((line) => `# ${line}\n`).join('');
  // Prometheus parses YAML 1.1, in which more unquoted words are booleans or numbers than in 1.2.
  return comment + stringify(value, { version: '1.1', lineWidth: 0 });
}
