/**
 * Renders /etc/etcd/etcd.conf as a systemd environment file. The file is divided into sections and contains only the
 * variables needed by the member's etcd minor version. Auto-TLS and the v2 API are deliberately not
 * configured. The strict reconfiguration check is left at its default (enabled).
 */

import type { EtcdVersion } from '../versions/versions.js';
import { featuresOf, isAtLeast } from '../versions/versions.js';
import type { EtcdConfSettings, InitialMember } from './conf-settings.js';
import { checkEtcdConfSettings, EtcdConfError } from './conf-settings.js';
import { tunables } from './conf-tuning.js';
import { quoteEnvValue } from './env-file.js';
import { optionsForVersion } from './renamed-options.js';

/** A variable and its value, before quoting. */
type Variable = readonly [name: `ETCD_${string}`, value: string];

const featureGates = 'ETCD_FEATURE_GATES';

/** Variables set in an etcd.conf with default settings, regardless of the version. */
export const requiredConfVariables: readonly string[] = [
  'ETCD_DATA_DIR',
  'ETCD_LISTEN_PEER_URLS',
  'ETCD_LISTEN_CLIENT_URLS',
  'ETCD_NAME',
  'ETCD_HEARTBEAT_INTERVAL',
  'ETCD_ELECTION_TIMEOUT',
  'ETCD_INITIAL_ADVERTISE_PEER_URLS',
  'ETCD_ADVERTISE_CLIENT_URLS',
  'ETCD_INITIAL_CLUSTER',
  'ETCD_INITIAL_CLUSTER_TOKEN',
  'ETCD_INITIAL_CLUSTER_STATE',
  'ETCD_CERT_FILE',
  'ETCD_KEY_FILE',
  'ETCD_CLIENT_CERT_AUTH',
  'ETCD_TRUSTED_CA_FILE',
  'ETCD_PEER_CERT_FILE',
  'ETCD_PEER_KEY_FILE',
  'ETCD_PEER_CLIENT_CERT_AUTH',
  'ETCD_PEER_TRUSTED_CA_FILE',
];

/**
 * Renders etcd.conf for the given etcd version, including the trailing newline. If any setting is invalid or cannot be
 * represented in the file, throws an {@link EtcdConfError} that lists every problem.
 */
export function renderEtcdConf(settings: EtcdConfSettings, version: EtcdVersion): string {
  const problems = checkEtcdConfSettings(settings);
  const options = optionsForVersion(settings.options ?? {}, version);
  const sections: [string, Variable[]][] = [
    ['Member', memberVariables(settings, version)],
    ['Clustering', clusteringVariables(settings)],
    ['Security', securityVariables(settings, version)],
    ['Logging', loggingVariables(version)],
    ['Integrity', integrityVariables(version, options)],
    ['Options', optionVariables(version, options)],
  ];
  const lines = sections.flatMap(([title, variables]) =>
    variables.length === 0 ? [] : [`#[${title}]`, ...variables.map((each) => renderLine(each, problems))],
  );
  if (problems.length > 0) throw new EtcdConfError(problems);
  return `${lines.join('\n')}\n`;
}

/** Formats `initial-cluster` as "name=url" pairs, repeating a member's name for each of its URLs. */
export function renderInitialCluster(members: readonly InitialMember[]): string {
  return members.flatMap(({ name, peerURLs }) => peerURLs.map((url) => `${name}=${url}`)).join(',');
}

function memberVariables(settings: EtcdConfSettings, version: EtcdVersion): Variable[] {
  const tuning = (selectedKind: (typeof tunables)[number]['kind']) =>
    tunables.flatMap(({ key, variable, kind }) =>
      kind === selectedKind ? optional(variable, settings[key]) : [],
    );
  const variables: Variable[] = [['ETCD_DATA_DIR', settings.dataDir]];
  if (settings.walDir !== undefined) variables.push(['ETCD_WAL_DIR', settings.walDir]);
  variables.push(
    ['ETCD_LISTEN_PEER_URLS', settings.listenPeerURLs.join(',')],
    ['ETCD_LISTEN_CLIENT_URLS', settings.listenClientURLs.join(',')],
    ['ETCD_NAME', settings.name],
    ...tuning('timing'),
  );
  // Pre-vote prevents a partitioned member from forcing an election when it reconnects. It is off by default in etcd
  // 3.4.
  if (featuresOf(version).preVote === 'offByDefault') variables.push(['ETCD_PRE_VOTE', 'true']);
  return [...variables, ...tuning('count'), ...tuning('text')];
}

function clusteringVariables(settings: EtcdConfSettings): Variable[] {
  return [
    ['ETCD_INITIAL_ADVERTISE_PEER_URLS', settings.initialAdvertisePeerURLs.join(',')],
    ['ETCD_ADVERTISE_CLIENT_URLS', settings.advertiseClientURLs.join(',')],
    ['ETCD_INITIAL_CLUSTER', renderInitialCluster(settings.initialCluster)],
    ['ETCD_INITIAL_CLUSTER_TOKEN', settings.initialClusterToken],
    ['ETCD_INITIAL_CLUSTER_STATE', settings.initialClusterState],
  ];
}

function securityVariables(
  { client, peer, clientCertificates }: EtcdConfSettings,
  version: EtcdVersion,
): Variable[] {
  return [
    ['ETCD_CERT_FILE', client.certFile],
    ['ETCD_KEY_FILE', client.keyFile],
    ['ETCD_CLIENT_CERT_AUTH', String(clientCertificates === undefined)],
    // A trusted CA alone makes etcd require a certificate. In etcd 3.3, only the deprecated ca-file has that effect.
    ...optional('ETCD_TRUSTED_CA_FILE', clientCertificates === 'ignore' ? undefined : client.trustedCaFile),
    ...optional(
      'ETCD_CA_FILE',
      clientCertificates === 'require' && !isAtLeast(version, '3.4.0') ? client.trustedCaFile : undefined,
    ),
    ...optional('ETCD_CLIENT_CRL_FILE', client.crlFile),
    ['ETCD_PEER_CERT_FILE', peer.certFile],
    ['ETCD_PEER_KEY_FILE', peer.keyFile],
    ['ETCD_PEER_CLIENT_CERT_AUTH', 'true'],
    ['ETCD_PEER_TRUSTED_CA_FILE', peer.trustedCaFile],
    ...optional('ETCD_PEER_CRL_FILE', peer.crlFile),
  ];
}

function optional(name: Variable[0], value: string | number | undefined): Variable[] {
  return value === undefined ? [] : [[name, String(value)]];
}

function loggingVariables(version: EtcdVersion): Variable[] {
  const { logger, logOutputs } = featuresOf(version);
  const variables: Variable[] = [];
  if (logger === 'capnslogByDefault') variables.push(['ETCD_LOGGER', 'zap']);
  // Always log to stderr, which systemd forwards to the journal. Otherwise etcd would choose the destination based on
  // its parent process.
  if (logOutputs) variables.push(['ETCD_LOG_OUTPUTS', 'stderr']);
  return variables;
}

/**
 * Enables the compaction hash check, which is cheap and raises an alarm on a mismatch. The initial corruption check is
 * left disabled, because a single peer with inconsistent data would prevent even healthy members from starting.
 * Instead, the agents compare the members' data at runtime.
 */
function integrityVariables(version: EtcdVersion, options: EtcdConfSettings['options'] = {}): Variable[] {
  if (!featuresOf(version).compactHashCheck) return [];
  const more = options[featureGates];
  return [[featureGates, `CompactHashCheck=true${more === undefined ? '' : `,${more}`}`]];
}

function optionVariables(version: EtcdVersion, options: EtcdConfSettings['options'] = {}): Variable[] {
  const isWritten = (name: string) => name === featureGates && featuresOf(version).compactHashCheck;
  return Object.entries(options)
    .filter(([name]) => !isWritten(name))
    .map(([name, value]) => [name as Variable[0], value]);
}

function renderLine([name, value]: Variable, problems: string[]): string {
  try {
    return `${name}=${quoteEnvValue(value)}`;
  } catch (error) {
    problems.push(`${name}: ${(error as Error).message}`);
    return '';
  }
}
