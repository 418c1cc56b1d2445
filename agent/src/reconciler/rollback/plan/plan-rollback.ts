/** Decides whether a new configuration has failed on this node and should be rolled back. */
import { isOlderMinor, parseEtcdVersion } from '@etcd-agent/etcd';
import type { WaitCause } from '@etcd-agent/protocol';
import { dbLoadMsPerByte, formatDuration } from '@etcd-agent/protocol';
import { hasEtcdProcess } from '../../../heal/plan/conditions.js';
import type { ObservedState } from '../../../heal/plan/observed-state.js';
import { crashCause } from '../../../heal/plan/repair/crash-causes.js';

export interface ConfigTrialFacts {
  /** The state observed after etcd was started with the new configuration. */
  readonly observed: ObservedState;
  /**
   * How long etcd has been running without completing a write. Excludes periods when even a correctly configured etcd
   * could not have served requests (see `canServe`).
   */
  readonly failingMs: number;
  readonly databaseBytes: number;
  readonly lowersQuota: boolean;
  readonly hasPreviousAddress: boolean;
  /** The etcd versions involved in the change, or undefined if the binary is unchanged. */
  readonly versions: Versions | undefined;
}

interface Versions {
  readonly previous: string;
  readonly installed: string | undefined;
  /** The cluster version in the local database. */
  readonly cluster: string | undefined;
  /** The etcd version of each of the other members, or undefined for an unreachable member. */
  readonly others: readonly (string | undefined)[];
}

/**
 * Roll back after this many consecutive crashes. A single crash does not justify a rollback, because the process may
 * simply have been killed.
 */
const crashesMin = 2;
/**
 * Minimum time to wait for a successful write before rolling back. This allows for several leader elections, even if
 * the `hangUptime` setting is very short.
 */
const servesMsMin = 20_000;
const clusterCauses: readonly WaitCause[] = ['wanted', 'noPeer', 'otherMembers'];

/** Returns the reason to roll back the new configuration, or undefined to keep it for now. */
export function planRollback(facts: ConfigTrialFacts): string | undefined {
  const { observed, hasPreviousAddress, versions } = facts;
  if (!hasPreviousAddress) return undefined;
  if (versions !== undefined && !isReversible(versions)) return undefined;
  if (observed.localNode.underOperation !== undefined)
    return crashesOnRestoredData(observed) ? crashReason(facts) : undefined;
  return crashReason(facts) ?? quotaRollbackReason(facts) ?? stallReason(facts);
}

/**
 * Whether etcd could serve requests right now, assuming that its configuration is correct. If it could not, failed
 * requests are not evidence of a bad configuration.
 */
export function canServe(observed: ObservedState): boolean {
  const { cluster, peers, localNode, data, journal } = observed;
  if (!hasEtcdProcess(observed) || data.busy !== '' || journal !== undefined || !localNode.certificate.usable)
    return false;
  if (localNode.dnsProblem !== undefined) return false;
  const others = peers.filter(({ node }) => !localNode.removed.includes(node));
  // A cluster of one or two members cannot have quorum without this member, so a lack of quorum may be caused by the
  // new configuration. In that case, it is enough that the other agent, if any, is up and reports an unhealthy etcd.
  return (
    cluster.kind === 'known' ||
    (others.length < 2 && others.every((peer) => peer.kind === 'up' && peer.view.etcd === 'unhealthy'))
  );
}

/** Returns a reason to roll back if the change lowered the database quota and triggered a NOSPACE alarm. */
export function quotaRollbackReason({
  observed: { cluster },
  lowersQuota,
}: Pick<ConfigTrialFacts, 'observed' | 'lowersQuota'>): string | undefined {
  const isFull = cluster.kind === 'known' && cluster.alarms.some(({ type }) => type === 'NOSPACE');
  return lowersQuota && isFull ? 'etcd raised the NOSPACE alarm after the quota was lowered' : undefined;
}

function crashReason({ observed, versions }: ConfigTrialFacts): string | undefined {
  const { service, crashes, exits } = observed;
  const isCrashing =
    service.kind === 'failed' || (service.kind === 'restarting' && crashes.inARow >= crashesMin);
  if (!isCrashing || clusterCauses.includes(crashCause(observed))) return undefined;
  // Roll back on a corruption error only if the binary changed. Settings cannot corrupt data, but a new binary may
  // reject data that the previous one can read.
  if (exits.corruptInARow > 0 && versions === undefined) return undefined;
  return `etcd exits on startup: ${crashes.notStarted ?? (exits.text || 'see its log')}`;
}

/**
 * Returns true if etcd is crash-looping after a restore. Crashes are ignored until the restored data is in place,
 * because rolling back the configuration before then would start etcd without that data.
 */
function crashesOnRestoredData({ data: { wal }, localNode, crashes }: ObservedState): boolean {
  return wal.kind === 'present' && wal.clusterId === localNode.clusterId && crashes.inARow >= crashesMin;
}

function stallReason({
  observed: { policy },
  failingMs,
  databaseBytes,
}: ConfigTrialFacts): string | undefined {
  const limitMs = Math.max(servesMsMin, policy.hangUptimeMs) + databaseBytes * dbLoadMsPerByte;
  return failingMs > limitMs ? `etcd has not served a write for ${formatDuration(failingMs)}` : undefined;
}

/**
 * Returns true if it is still possible to roll back to the previous etcd binary. A minor version upgrade becomes
 * irreversible once every member runs the new version, because etcd then raises the cluster version.
 */
function isReversible({ previous, installed, cluster, others }: Versions): boolean {
  const target = parseEtcdVersion(previous);
  const fits = (text: string | undefined) => {
    const version = parseEtcdVersion(text ?? '');
    return target !== undefined && version !== undefined && !isOlderMinor(target, version);
  };
  return fits(installed) || (others.length === 0 ? fits(cluster) : others.some(fits));
}
