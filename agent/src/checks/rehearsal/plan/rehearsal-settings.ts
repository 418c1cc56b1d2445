/**
 * Adapts a member's settings for a throwaway etcd instance, so that the instance cannot touch live data or contact real
 * peers.
 */
import {
  checkEtcdConfSettings,
  EtcdConfError,
  type EtcdConfSettings,
  type EtcdVersion,
  featuresOf,
  renderEtcdConf,
} from '@etcd-agent/etcd';
import type { RehearsedSettings } from '@etcd-agent/protocol';
import { metricsOption, splitURLs } from './listeners.js';

export interface IsolationSettings extends Pick<EtcdConfSettings, 'name' | 'dataDir' | 'client' | 'peer'> {
  readonly clientPort: number;
  readonly peerPort: number;
}

/** Renders etcd.conf for the throwaway etcd. Throws EtcdConfError if the settings are invalid. */
export function rehearsalConf(
  // Omit `walDir`, so that the throwaway etcd keeps its WAL in its own data directory.
  { walDir: _, ...real }: RehearsedSettings,
  { clientPort, peerPort, ...own }: IsolationSettings,
  version: EtcdVersion,
): string {
  const clientURLs = [`https://127.0.0.1:${clientPort}`];
  const peerURLs = [`https://127.0.0.1:${peerPort}`];
  const settings = {
    ...real,
    ...own,
    listenClientURLs: clientURLs,
    advertiseClientURLs: clientURLs,
    listenPeerURLs: peerURLs,
    initialAdvertisePeerURLs: peerURLs,
    initialCluster: [{ name: own.name, peerURLs }],
    initialClusterToken: own.name,
    initialClusterState: 'new',
    options: isolatedOptions(real.options ?? {}, peerPort),
  } as EtcdConfSettings;
  // Validate the original settings first, because the code below overrides the timeouts with shorter ones.
  const problems = checkEtcdConfSettings(settings);
  if (problems.length > 0) throw new EtcdConfError(problems);
  const conf = renderEtcdConf({ ...settings, heartbeatInterval: 10, electionTimeout: 50 }, version);
  // Force etcd 3.3 to log to stderr, because under systemd it would otherwise log to the journal.
  const logging = featuresOf(version).logOutputs ? '' : 'ETCD_LOG_OUTPUT="stderr"\n';
  // Disable fsync so that the test does not compete with the real member for disk I/O. Older versions ignore this
  // option.
  return `${conf}${logging}ETCD_UNSAFE_NO_FSYNC="true"\n`;
}

/**
 * Isolates the test instance by rewriting its metrics and tracing addresses to use loopback. ETCD_AUTH_TOKEN still
 * points to the real JWT key files, so that the test detects a missing key. This is safe because etcd only reads those
 * files.
 */
function isolatedOptions(real: Readonly<Record<string, string>>, ownPort: number): Record<string, string> {
  const options = { ...real };
  const metrics = splitURLs(real[metricsOption]).map(
    (url) => `${/^(https|unixs):/.test(url) ? 'https' : 'http'}://127.0.0.1:0`,
  );
  if (metrics.length > 0) options[metricsOption] = [...new Set(metrics)].join(',');
  const tracing = (part: string) => Object.keys(real).filter((name) => name.endsWith(part));
  const addresses = tracing('_DISTRIBUTED_TRACING_ADDRESS');
  // If tracing is enabled without a collector address, use a loopback address. This keeps etcd from sending traces to
  // the default collector.
  const implied = tracing('_ENABLE_DISTRIBUTED_TRACING').map(
    (name) => `${name.replace('ENABLE_', '')}_ADDRESS`,
  );
  for (const name of addresses.length > 0 ? addresses : implied) options[name] = `127.0.0.1:${ownPort}`;
  return options;
}
