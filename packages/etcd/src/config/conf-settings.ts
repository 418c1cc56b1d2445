/**
 * Defines the etcd member settings that conf-render.ts renders as /etc/etcd/etcd.conf. The settings are validated up
 * front, because etcd simply exits if one is invalid. Keep topology and host logic out of this module.
 */
import { type ConfTuning, tunables } from './conf-tuning.js';
import { optionPattern, reservedOptionReason } from './options.js';

/** All settings that etcd-agent manages for a member. Field names follow etcd's option names. */
export interface EtcdConfSettings extends ConfTuning {
  readonly name: string;
  /** Absolute path of the data directory. */
  readonly dataDir: string;
  /** Absolute path of the WAL directory. Defaults to a subdirectory of the data directory. */
  readonly walDir?: string;
  /** URLs of the peer listener. Each must use an IP address or localhost, e.g. "https://10.0.0.1:2380". */
  readonly listenPeerURLs: readonly string[];
  /** URLs of the client listener. At least one must use https, because etcd-agent never connects over http. */
  readonly listenClientURLs: readonly string[];
  readonly initialAdvertisePeerURLs: readonly string[];
  readonly advertiseClientURLs: readonly string[];
  /** All members of the cluster being bootstrapped or joined, including this member. */
  readonly initialCluster: readonly InitialMember[];
  readonly initialClusterToken: string;
  readonly initialClusterState: InitialClusterState;
  /** TLS files for the client listener. */
  readonly client: TlsFiles;
  /** TLS files for the peer listener. */
  readonly peer: TlsFiles;
}

/** One entry of `initial-cluster`. */
export interface InitialMember {
  readonly name: string;
  readonly peerURLs: readonly string[];
}

/** `new` while a cluster is being bootstrapped, `existing` once it has data. */
export type InitialClusterState = 'new' | 'existing';

/** Absolute paths of PEM files. */
export interface TlsFiles {
  readonly certFile: string;
  readonly keyFile: string;
  readonly trustedCaFile: string;
  /**
   * Path to the certificate revocation list (CRL), in DER format. etcd checks the CRL only if the path was configured
   * at startup.
   */
  readonly crlFile?: string | undefined;
}

/** Thrown if etcd.conf cannot be rendered or parsed. Lists every problem found. */
export class EtcdConfError extends Error {
  override readonly name = 'EtcdConfError';

  constructor(readonly problems: readonly string[]) {
    super(`etcd.conf: ${problems.join('; ')}`);
  }
}

/** Longest election timeout that etcd accepts, in milliseconds. */
export const electionTimeoutMsMax = 50_000;

/** Minimum election timeout, in heartbeat intervals. etcd refuses to start with a shorter timeout. */
export const heartbeatsPerElectionMin = 5;

/** Returns every reason why etcd or etcd-agent would reject these settings, or an empty list if the settings are valid. */
export function checkEtcdConfSettings(settings: EtcdConfSettings): string[] {
  return [
    ...checkName('name', settings.name),
    ...checkName('initialClusterToken', settings.initialClusterToken),
    ...checkPaths(settings),
    ...checkURLs('listenPeerURLs', settings.listenPeerURLs, 'bind'),
    ...checkURLs('listenClientURLs', settings.listenClientURLs, 'bind'),
    ...(settings.listenClientURLs.some((url) => url.startsWith('https:'))
      ? []
      : ['listenClientURLs must include an https URL in addition to any plaintext URLs']),
    ...checkURLs('initialAdvertisePeerURLs', settings.initialAdvertisePeerURLs, 'advertise'),
    ...checkURLs('advertiseClientURLs', settings.advertiseClientURLs, 'advertise'),
    ...checkInitialCluster(settings),
    ...checkNumbers(settings),
    ...checkCompactionSettings(settings),
    ...Object.entries(settings.options ?? {}).flatMap(([name, value]) => {
      const why = optionPattern.test(name) ? reservedOptionReason(name, value) : 'is not an etcd variable';
      return why === undefined ? [] : [`options: ${name} ${why}`];
    }),
  ];
}

/**
 * Validates a member name or cluster token. Whitespace, commas and `=` are not allowed, because names are used in
 * `name=url,name=url` lists and the token is used in scripts.
 */
function checkName(field: string, value: string): string[] {
  return /^[^\s,=]+$/.test(value)
    ? []
    : [`${field} ${JSON.stringify(value)} is empty or contains whitespace, "," or "="`];
}

function checkPaths({ dataDir, walDir, client, peer }: EtcdConfSettings): string[] {
  const paths: [string, string][] = [['dataDir', dataDir]];
  if (walDir !== undefined) paths.push(['walDir', walDir]);
  for (const [side, files] of [['client', client] as const, ['peer', peer] as const]) {
    for (const field of ['certFile', 'keyFile', 'trustedCaFile', 'crlFile'] as const) {
      const path = files[field];
      if (path !== undefined) paths.push([`${side}.${field}`, path]);
    }
  }
  return paths
    .filter(([, path]) => !path.startsWith('/'))
    .map(([field, path]) => `${field} ${JSON.stringify(path)} is not an absolute path`);
}

function checkURLs(field: string, urls: readonly string[], use: 'bind' | 'advertise'): string[] {
  if (urls.length === 0) return [`${field} is empty`];
  return urls.flatMap((url) => {
    const why = whyNotURL(url, use);
    return why === undefined ? [] : [`${field}: ${JSON.stringify(url)} ${why}`];
  });
}

function whyNotURL(url: string, use: 'bind' | 'advertise'): string | undefined {
  const match = /^([a-z]+):\/\/(\[[0-9a-fA-F:.]+\]|[0-9A-Za-z._-]+):(\d{1,5})$/.exec(url);
  if (match === null) return 'must have the form https://host:port';
  const [, scheme, host, port] = match;
  if (scheme !== 'https' && scheme !== 'http') return 'must use https or http';
  if (Number(port) < 1 || Number(port) > 65_535) return 'has an invalid port';
  const isIP = host!.startsWith('[') || /^\d+\.\d+\.\d+\.\d+$/.test(host!);
  if (isIP && !URL.canParse(url)) return 'has an invalid IP address';
  if (use === 'bind' && !isIP && host !== 'localhost')
    return 'must contain an IP address: etcd cannot listen on a host name';
  // An adopted member keeps the http URLs that it advertised before, even if they are wildcards.
  if (use === 'advertise' && scheme === 'https' && (host === '0.0.0.0' || host === '[::]'))
    return 'is a wildcard address that other hosts cannot reach';
  return undefined;
}

function checkInitialCluster({ name, initialCluster, initialAdvertisePeerURLs }: EtcdConfSettings): string[] {
  const problems = initialCluster.flatMap((member) => [
    ...checkName('initialCluster name', member.name),
    ...checkURLs(`initialCluster ${member.name}`, member.peerURLs, 'advertise'),
  ]);
  for (const twice of repeated(initialCluster.map((member) => member.name))) {
    problems.push(`initialCluster lists ${twice} twice`);
  }
  for (const twice of repeated(initialCluster.flatMap((member) => member.peerURLs))) {
    problems.push(`initialCluster lists ${twice} twice`);
  }
  const own = initialCluster.find((member) => member.name === name);
  if (own === undefined) {
    problems.push(`initialCluster does not include ${name}`);
  } else if ([...own.peerURLs].sort().join() !== [...initialAdvertisePeerURLs].sort().join()) {
    problems.push(`the peer URLs for ${name} in initialCluster do not match initialAdvertisePeerURLs`);
  }
  return problems;
}

function checkNumbers(settings: EtcdConfSettings): string[] {
  const { heartbeatInterval, electionTimeout } = settings;
  const problems: string[] = [];
  for (const { key, kind } of tunables) {
    const value = settings[key];
    // A quota of 0 tells etcd to use its default, so treat it as unset.
    if (kind === 'text' || value === undefined || (key === 'quotaBackendBytes' && value === 0)) continue;
    if (!Number.isSafeInteger(value) || Number(value) < 1)
      problems.push(`${key} ${value} is not a positive whole number`);
  }
  if (electionTimeout < heartbeatsPerElectionMin * heartbeatInterval) {
    problems.push(
      `electionTimeout ${electionTimeout} ms is less than ${heartbeatsPerElectionMin} times the heartbeat interval (${heartbeatInterval} ms)`,
    );
  }
  if (electionTimeout > electionTimeoutMsMax) {
    problems.push(`electionTimeout ${electionTimeout} ms is more than ${electionTimeoutMsMax} ms`);
  }
  return problems;
}

export function checkCompactionSettings({
  autoCompactionMode,
  autoCompactionRetention,
}: {
  readonly autoCompactionMode?: string | undefined;
  readonly autoCompactionRetention?: string | undefined;
}): string[] {
  if (autoCompactionMode === undefined && autoCompactionRetention === undefined) return [];
  if (autoCompactionMode === undefined || autoCompactionRetention === undefined) {
    return ['autoCompactionMode and autoCompactionRetention must be set together'];
  }
  const shape =
    autoCompactionMode === 'revision' ? /^[1-9]\d{0,15}$/ : /^[1-9]\d{0,8}(\.\d+)?(ms|s|m|h)$|^[1-9]\d{0,5}$/;
  return shape.test(autoCompactionRetention)
    ? []
    : [
        `autoCompactionRetention ${JSON.stringify(autoCompactionRetention)} is not valid for mode ${autoCompactionMode}`,
      ];
}

function repeated(values: readonly string[]): string[] {
  return [...new Set(values.filter((value, at) => values.indexOf(value) !== at))];
}
