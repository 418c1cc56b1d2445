/** Adapts a member's settings so that a throwaway etcd cannot touch live data or real peers. */
import {
  checkSettings,
  EtcdConfError,
  type EtcdConfSettings,
  type EtcdVersion,
  featuresOf,
  renderEtcdConf,
} from '@etcd-agent/etcd';
import type { RehearsedSettings } from '@etcd-agent/protocol';
import { metricsOption, splitURLs } from './listeners.js';

export interface Isolation extends Pick<EtcdConfSettings, 'name' | 'dataDir' | 'client' | 'peer'> {
  readonly clientPort: number;
  readonly peerPort: number;
}

/** Renders the throwaway's etcd.conf. Throws EtcdConfError if the settings are invalid. */
export function throwawayConf(
  real: RehearsedSettings,
  { clientPort, peerPort, ...own }: Isolation,
  version: EtcdVersion,
): string {
  const [clientURLs, peerURLs] = [[`https://127.0.0.1:${clientPort}`], [`https://127.0.0.1:${peerPort}`]];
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
  // The throwaway runs with shorter timeouts, so validate the real values here.
  const problems = checkSettings(settings);
  if (problems.length > 0) throw new EtcdConfError(problems);
  const conf = renderEtcdConf({ ...settings, heartbeatInterval: 10, electionTimeout: 50 }, version);
  // Under systemd, etcd 3.3 would log to the journal.
  const logging = featuresOf(version).logOutputs ? '' : 'ETCD_LOG_OUTPUT="stderr"\n';
  // The throwaway must not compete with the member for the disk. Versions without this option ignore it.
  return `${conf}${logging}ETCD_UNSAFE_NO_FSYNC="true"\n`;
}

/** JWT key files in ETCD_AUTH_TOKEN keep their paths: etcd only reads them, and a missing one must fail the rehearsal. */
function isolatedOptions(real: Readonly<Record<string, string>>, ownPort: number): Record<string, string> {
  const options = { ...real };
  const metrics = splitURLs(real[metricsOption]).map(
    (url) => `${/^(https|unixs):/.test(url) ? 'https' : 'http'}://127.0.0.1:0`,
  );
  if (metrics.length > 0) options[metricsOption] = [...new Set(metrics)].join(',');
  const tracing = (part: string) => Object.keys(real).filter((name) => name.endsWith(part));
  const addresses = tracing('_DISTRIBUTED_TRACING_ADDRESS');
  // Without an address, etcd sends traces to a default collector.
  const implied = tracing('_ENABLE_DISTRIBUTED_TRACING').map(
    (name) => `${name.replace('ENABLE_', '')}_ADDRESS`,
  );
  for (const name of addresses.length > 0 ? addresses : implied) options[name] = `127.0.0.1:${ownPort}`;
  return options;
}
