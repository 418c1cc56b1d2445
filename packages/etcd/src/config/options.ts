/**
 * Lists the reserved etcd options, which users may not set directly. Any other option can be set as an environment
 * variable in the topology. Validating the values is left to etcd, which can check a flag without starting a server
 * (for example, `etcd --max-txn-ops=x --version`).
 */
import { tunables } from './conf-tuning.js';

/** Reserved options, grouped by reason. Names omit `ETCD_`, and a trailing `*` matches any suffix. */
const reserved: readonly (readonly [reason: string, names: string])[] = [
  [
    'is managed by etcd-agent on every member',
    'NAME LISTEN_PEER_URLS LISTEN_CLIENT_URLS LISTEN_CLIENT_HTTP_URLS ADVERTISE_CLIENT_URLS INITIAL_ADVERTISE_* INITIAL_CLUSTER* DISCOVERY* CONFIG_FILE PROXY* LOGGER LOG_FORMAT LOG_OUTPUT LOG_OUTPUTS ENABLE_LOG_ROTATION LOG_ROTATION_* PRE_VOTE SOCKET_REUSE_* GATEWAY_*',
  ],
  [
    'would change who can connect, or lock out members and clients',
    'CERT_FILE KEY_FILE CA_FILE CLIENT_CERT_* CLIENT_KEY_* CLIENT_CRL_FILE TRUSTED_CA_FILE AUTO_TLS PEER_* EXPERIMENTAL_PEER_* SELF_SIGNED_* TLS_MAX_VERSION HOST_WHITELIST CORS',
  ],
  [
    'would put acknowledged writes at risk',
    'FORCE_NEW_CLUSTER UNSAFE_NO_FSYNC STRICT_RECONFIG_CHECK V2_DEPRECATION',
  ],
  ['emulates the v2 API on v3 data, which etcd 3.6 and later do not support', 'EXPERIMENTAL_ENABLE_V2V3'],
  [
    "prevents all members from starting if any member's data has diverged; the agents already detect and replace a diverged member",
    'EXPERIMENTAL_INITIAL_CORRUPT_CHECK',
  ],
];

/** Options that have a dedicated topology key. */
const keys: Readonly<Record<string, string>> = {
  DATA_DIR: 'dataDir',
  WAL_DIR: 'walDir',
  ...Object.fromEntries(tunables.map(({ key, variable }) => [variable.slice('ETCD_'.length), key])),
};

/** Matches variable names such as `ETCD_MAX_TXN_OPS`. */
export const optionPattern = /^ETCD_[A-Z][A-Z0-9_]{1,80}$/;

/** The names of all reserved options, without `ETCD_`. A trailing `*` matches any suffix. */
export const reservedVariables: readonly string[] = [
  ...Object.keys(keys),
  ...reserved.flatMap(([, names]) => names.split(' ')),
];

/** Converts `max-txn-ops` or `--max-txn-ops` to `ETCD_MAX_TXN_OPS`. Returns a variable name unchanged. */
export function envVariableOf(name: string): string {
  return optionPattern.test(name)
    ? name
    : `ETCD_${name.replace(/^--/, '').toUpperCase().replaceAll('-', '_')}`;
}

/** Returns the reason why this variable cannot be set as an option, or undefined if it is allowed. */
export function reservedOptionReason(variable: string, value = ''): string | undefined {
  // The InitialCorruptCheck feature gate is equivalent to the reserved option EXPERIMENTAL_INITIAL_CORRUPT_CHECK, so
  // reject it for the same reason.
  const name = /\bInitialCorruptCheck=true/.test(value)
    ? 'EXPERIMENTAL_INITIAL_CORRUPT_CHECK'
    : variable.slice('ETCD_'.length);
  if (keys[name] !== undefined) return `must be set with the topology key etcd.${keys[name]}`;
  const isNamed = (each: string) => (each.endsWith('*') ? name.startsWith(each.slice(0, -1)) : name === each);
  return reserved.find(([, names]) => names.split(' ').some(isNamed))?.[0];
}

/** Converts a variable to a flag, e.g. `ETCD_MAX_TXN_OPS=100` to `--max-txn-ops=100`. */
export function formatEtcdFlag(variable: string, value: string): string {
  return `--${flagNameOf(variable)}=${value}`;
}

/** Converts `ETCD_MAX_TXN_OPS` to `max-txn-ops`. */
export function flagNameOf(variable: string): string {
  return variable.slice('ETCD_'.length).toLowerCase().replaceAll('_', '-');
}
