/** Generates the Prometheus configuration and the target list for one cluster. */
import { agentServerName } from '../../../../store/ca/plan/server-name.js';
import type { NodeAddress } from '../../../../store/topology/node-addresses.js';

export const monitoringFileNames = {
  ca: 'ca.pem',
  key: 'monitor-key.pem',
  certificate: 'monitor.pem',
  targets: 'targets.json',
  scrape: 'scrape.yml',
  rules: 'rules.yml',
  prometheus: 'prometheus.yml',
  dashboard: 'dashboard.json',
} as const;

/** The rules assume this interval, so the jobs set it instead of inheriting a site's global value. */
export const scrapeInterval = '15s';

/** A cluster name cannot contain a slash, so the jobs of two clusters never have the same name. */
export function scrapeJobNames(cluster: string): { readonly agent: string; readonly etcd: string } {
  return { agent: `etcd-agent/${cluster}`, etcd: `etcd/${cluster}` };
}

/**
 * By default, etcd's own rules select every job with `etcd` in its name and treat each `node` as a separate cluster, so
 * they report a lost quorum when one target is down.
 */
export const etcdMixinSettings = [
  `etcd_selector: 'job=~".*etcd.*", job!~"${scrapeJobNames('.+').agent}"',`,
  `etcd_instance_labels: 'instance, node',`,
] as const;

/**
 * Returns the `file_sd` target groups. The label is `etcd_cluster` because many sites already use `cluster` for their
 * Kubernetes cluster.
 */
export function scrapeTargetGroups(
  cluster: string,
  nodes: readonly Pick<NodeAddress, 'name' | 'address' | 'agentPort'>[],
) {
  return nodes.map(({ name, address, agentPort }) => ({
    targets: [`${address.includes(':') ? `[${address}]` : address}:${agentPort}`],
    labels: { etcd_cluster: cluster, node: name },
  }));
}

/**
 * Returns the two scrape jobs. Without `hostDirectory`, paths are relative, and Prometheus resolves them against the
 * directory of the file that contains the jobs.
 */
export function scrapeConfig(cluster: string, hostDirectory: string | undefined) {
  const at = (name: string) => (hostDirectory === undefined ? name : `${hostDirectory}/${name}`);
  const job = (name: string, path: string) => ({
    job_name: name,
    scrape_interval: scrapeInterval,
    scrape_timeout: '10s',
    scheme: 'https',
    metrics_path: path,
    tls_config: {
      ca_file: at(monitoringFileNames.ca),
      cert_file: at(monitoringFileNames.certificate),
      key_file: at(monitoringFileNames.key),
      server_name: agentServerName,
    },
    file_sd_configs: [{ files: [at(monitoringFileNames.targets)] }],
  });
  const { agent, etcd } = scrapeJobNames(cluster);
  return { scrape_configs: [job(agent, '/metrics'), job(etcd, '/metrics/etcd')] };
}

/** Returns a complete configuration. It repeats the jobs because `scrape_config_files` requires Prometheus 2.43. */
export function standalonePrometheusConfig(cluster: string) {
  return { rule_files: [monitoringFileNames.rules], ...scrapeConfig(cluster, undefined) };
}
