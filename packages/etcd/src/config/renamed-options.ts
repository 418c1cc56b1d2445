/**
 * Options that etcd renamed between minor versions. Each member is configured with the option names that its etcd
 * version accepts, so the same topology works before, during and after an upgrade. Based on the `etcd --help` output
 * for 3.4 through 3.7.
 */
import { type EtcdVersion, isAtLeast } from '../versions/versions.js';

type Options = Readonly<Record<string, string>>;

interface Rename {
  /** The first etcd version that requires the new name. */
  readonly since: `${number}.${number}.${number}`;
  /** The feature gate that replaces the option. If unset, the new name is the old one without `EXPERIMENTAL_`. */
  readonly gate?: string;
}

const prefix = 'ETCD_EXPERIMENTAL_';
const featureGates = 'ETCD_FEATURE_GATES';

/**
 * Options that etcd has renamed by dropping the `EXPERIMENTAL_` prefix. They are listed explicitly, because stripping
 * the prefix from arbitrary names would let users set reserved options.
 */
const graduated =
  `BOOTSTRAP_DEFRAG_THRESHOLD_MEGABYTES COMPACT_HASH_CHECK_TIME COMPACTION_BATCH_LIMIT COMPACTION_SLEEP_INTERVAL
  CORRUPT_CHECK_TIME DISTRIBUTED_TRACING_ADDRESS DISTRIBUTED_TRACING_INSTANCE_ID DISTRIBUTED_TRACING_SAMPLING_RATE
  DISTRIBUTED_TRACING_SERVICE_NAME DOWNGRADE_CHECK_TIME ENABLE_DISTRIBUTED_TRACING MEMORY_MLOCK SNAPSHOT_CATCHUP_ENTRIES
  WARNING_APPLY_DURATION WARNING_UNARY_REQUEST_DURATION WATCH_PROGRESS_NOTIFY_INTERVAL`.split(/\s+/);

const renames = new Map<string, Rename>([
  ['BACKEND_BBOLT_FREELIST_TYPE', { since: '3.5.0' }],
  // etcd 3.6 does not allow this option together with the CompactHashCheck gate, which our etcd.conf always sets. The
  // option must therefore be converted to the gate starting with 3.6.
  ['COMPACT_HASH_CHECK_ENABLED', { since: '3.6.0', gate: 'CompactHashCheck' }],
  ['ENABLE_LEASE_CHECKPOINT', { since: '3.7.0', gate: 'LeaseCheckpoint' }],
  ['ENABLE_LEASE_CHECKPOINT_PERSIST', { since: '3.7.0', gate: 'LeaseCheckpointPersist' }],
  ['STOP_GRPC_SERVICE_ON_DEFRAG', { since: '3.7.0', gate: 'StopGRPCServiceOnDefrag' }],
  ['TXN_MODE_WRITE_WITH_SHARED_BUFFER', { since: '3.7.0', gate: 'TxnModeWriteWithSharedBuffer' }],
  ...graduated.map((name): [string, Rename] => [name, { since: '3.7.0' }]),
]);

/**
 * Translates option names to those that `version` accepts. If an option is set under both its old and new names, the
 * new name takes precedence.
 */
export function optionsForVersion(options: Options, version: EtcdVersion): Options {
  const result = { ...options };
  for (const [name, { since, gate }] of renames) {
    const value = options[prefix + name];
    if (value === undefined || !isAtLeast(version, since)) continue;
    // Convert the option to a feature gate only if its value is a boolean, since an arbitrary string could inject other
    // gates. Otherwise, leave the option under its old name and let etcd reject it.
    if (gate !== undefined && !/^(true|false|[tf01])$/i.test(value)) continue;
    delete result[prefix + name];
    if (gate === undefined) result[`ETCD_${name}`] ??= value;
    else result[featureGates] = [`${gate}=${value}`, result[featureGates]].filter(Boolean).join(',');
  }
  return result;
}
