/**
 * Decides whether this agent should take a scheduled snapshot now. Performs no I/O.
 *
 * To spread snapshots across hosts without an election, each agent ranks itself against its peers using the status
 * that they report. When a snapshot is due, the first-ranked agent takes it immediately, and the others wait for a
 * delay proportional to their rank. If two agents still try at the same time, a lock in etcd lets only one proceed.
 */
import {
  formatBytes,
  formatDuration,
  type SnapshotPolicy,
  type StoredSnapshot,
  snapshotReserveBytes,
} from '@etcd-agent/protocol';

/**
 * An agent that could take a snapshot. `ageMs` is the age of its newest verified snapshot since the last restore, or
 * null if it has none.
 */
export interface SnapshotCandidate {
  readonly node: string;
  readonly ageMs: number | null;
  /**
   * True if this node is the etcd leader. Followers are preferred for snapshots, because reading the whole database
   * adds load.
   */
  readonly leads: boolean;
  /** True if the node's etcd member is serving reads and is not being repaired. */
  readonly eligible: boolean;
}

export interface SnapshotPlanInput {
  readonly policy: SnapshotPolicy;
  readonly localNode: SnapshotCandidate;
  /** The other agents that are currently reachable. */
  readonly peers: readonly SnapshotCandidate[];
  readonly freeBytes: number;
  /** The size of the history that the disk budget would delete for a snapshot. */
  readonly reclaimableBytes?: number;
  /** Whether this host's newest snapshot looks more recent than it is, because of a wrong clock. */
  readonly isMisdated?: boolean;
  /** The size of the `supersededSnapshots`, which becomes available to the test restore. */
  readonly supersededBytes?: number;
  /** Database size as reported by etcd. */
  readonly dbSizeBytes: number;
  /**
   * How long this agent has been monitoring the cluster. A newly started agent delays snapshots until it has had time
   * to contact its peers.
   */
  readonly watchedMs: number;
  /** Whether the cluster's data has ever been replaced by a restore, an undo or a recovery. */
  readonly isRestored: boolean;
  /** Set if this host's archived log has no snapshot to start from. `attempts` counts the recent snapshots for that reason. */
  readonly missingBase?: { readonly attempts: number };
  /** Set if a backup on this host is wrong or damaged. `attempts` counts the recent snapshots for that reason. */
  readonly damage?: { readonly attempts: number; readonly attemptedAgoMs: number } | undefined;
  /** Number of consecutive failed attempts on this node. */
  readonly failures: number;
  readonly failedAgoMs: number;
}

export type SnapshotDecision =
  | { readonly kind: 'take'; readonly why: string }
  /** Do not take a snapshot now. `notable` is true if the reason should be reported to the operator. */
  | { readonly kind: 'wait'; readonly why: string; readonly notable: boolean };

/**
 * When a snapshot is due, an agent waits one time slot for each agent ranked ahead of it. A slot is 1/20 of the
 * snapshot interval, clamped to the bounds below.
 */
const precedenceShare = 20;
const precedenceMsMin = 3_000;
const precedenceMsMax = 5 * 60_000;
const watchMsMin = 10_000;
const retryMsMin = 30_000;
const retryMsMax = 60 * 60_000;
const notEligible = 'this node cannot serve linearizable reads, or a repair or operation is in progress';

export function planSnapshot(situation: SnapshotPlanInput): SnapshotDecision {
  const { policy, localNode, peers, isRestored } = situation;
  const newest = [localNode, ...peers]
    .filter(({ ageMs }) => ageMs !== null)
    .reduce<SnapshotCandidate | undefined>(
      (a, b) => (a === undefined || b.ageMs! < a.ageMs! ? b : a),
      undefined,
    );
  const dueMs = newest === undefined ? Number.POSITIVE_INFINITY : newest.ageMs! - policy.everyMs;
  const needsBase = isBaseDue(situation);
  const needsReplacement = isReplacementDue(situation);
  if (dueMs < 0 && !needsBase && !needsReplacement && !situation.isMisdated)
    return wait(
      `the latest snapshot is ${formatDuration(newest!.ageMs!)} old (${newest!.node}); the next is due in ${formatDuration(-dueMs)}`,
    );
  if (!localNode.eligible) return wait(notEligible);
  if (situation.watchedMs < watchMsMin)
    return wait(
      `this agent has monitored the cluster for only ${formatDuration(situation.watchedMs)}; ${formatDuration(watchMsMin)} is required before it takes a snapshot`,
    );
  const retryMs = Math.min(retryMsMin * 2 ** situation.failures, retryMsMax, policy.everyMs);
  if (situation.failures > 0 && situation.failedAgoMs < retryMs)
    return wait(
      `the last attempt failed ${formatDuration(situation.failedAgoMs)} ago; the retry delay is ${formatDuration(retryMs)}`,
    );
  const shortage = spaceShortage(situation);
  if (shortage !== undefined) return wait(shortage, true);
  if (needsReplacement) return { kind: 'take', why: 'a backup on this host is wrong or damaged' };
  if (needsBase) return { kind: 'take', why: 'the archived log on this host has no snapshot to start from' };
  if (situation.isMisdated)
    return { kind: 'take', why: "the clock was set back after this host's newest snapshot" };
  const before = peers.filter((peer) => peer.eligible && ranksBefore(peer, localNode, policy));
  const slotMs = newest === undefined && isRestored ? 0 : policy.everyMs / precedenceShare;
  const precedenceMs = Math.min(Math.max(slotMs, precedenceMsMin), precedenceMsMax) * before.length;
  // If there are no snapshots yet, the first one is due once the agent has monitored the cluster for `watchMsMin`.
  const lateMs = newest === undefined ? situation.watchedMs - watchMsMin : dueMs;
  if (lateMs < precedenceMs)
    return wait(
      `waiting for ${before.map(({ node }) => node).join(', ')} to take the snapshot; this node takes over in ${formatDuration(precedenceMs - lateMs)}`,
    );
  const age =
    newest === undefined
      ? `no snapshot exists ${isRestored ? 'since the last restore' : 'yet'}`
      : `the latest snapshot is ${formatDuration(newest.ageMs!)} old (${newest.node})`;
  return { kind: 'take', why: `${age}; the interval is ${formatDuration(policy.everyMs)}` };
}

/** Decides on a snapshot that an operator requested. Only the conditions that protect the member apply. */
export function planRequestedSnapshot(situation: SnapshotPlanInput): SnapshotDecision {
  const blocker = situation.localNode.eligible ? spaceShortage(situation) : notEligible;
  return blocker === undefined ? { kind: 'take', why: 'requested by an operator' } : wait(blocker);
}

/**
 * Selects the unverified snapshots that a new one replaces before its test restore. Repeatedly killed tests therefore
 * cannot fill the disk.
 */
export function supersededSnapshots(stored: readonly StoredSnapshot[]): StoredSnapshot[] {
  return stored.filter(({ origin, verified }) => origin === 'scheduled' && verified === null);
}

function isBaseDue({ missingBase, localNode, policy }: SnapshotPlanInput): boolean {
  if (missingBase === undefined) return false;
  return localNode.ageMs === null || localNode.ageMs >= earlySnapshotDelayMs(missingBase.attempts, policy);
}

function isReplacementDue({ damage, policy }: SnapshotPlanInput): boolean {
  return damage !== undefined && damage.attemptedAgoMs >= earlySnapshotDelayMs(damage.attempts, policy);
}

/** Backs off if gaps or damage recur, because frequent snapshots would push the older ones out of the retention. */
function earlySnapshotDelayMs(attempts: number, { everyMs }: SnapshotPolicy): number {
  return Math.min(retryMsMin * (4 ** attempts - 1), everyMs / 2);
}

export function spaceShortage({
  policy,
  freeBytes,
  dbSizeBytes,
  supersededBytes = 0,
  reclaimableBytes = 0,
}: Pick<SnapshotPlanInput, 'policy' | 'freeBytes' | 'dbSizeBytes' | 'supersededBytes' | 'reclaimableBytes'>):
  | string
  | undefined {
  const requiredBytes =
    snapshotReserveBytes(dbSizeBytes, policy.minFreeBytes) - Math.min(dbSizeBytes, supersededBytes);
  const missingBytes = requiredBytes - freeBytes - reclaimableBytes;
  if (missingBytes <= 0) return undefined;
  const alternative =
    missingBytes <= policy.minFreeBytes ? ', or lower snapshots.minFreeBytes by as much' : '';
  return `the snapshot directory has ${formatBytes(freeBytes)} free, but a snapshot, its test restore and minFreeBytes require ${formatBytes(requiredBytes)}; add ${formatBytes(missingBytes)}${alternative}`;
}

/**
 * Returns true if `a` ranks ahead of `b` for taking the next snapshot. Followers come before the leader. Among
 * followers, the one that has gone longest without a snapshot comes first. Ties are broken by node name.
 */
function ranksBefore(a: SnapshotCandidate, b: SnapshotCandidate, { continuous }: SnapshotPolicy): boolean {
  // A leader that never took its turn could never prune its archived log.
  if (a.leads !== b.leads && !continuous) return b.leads;
  const ageA = a.ageMs ?? Number.POSITIVE_INFINITY;
  const ageB = b.ageMs ?? Number.POSITIVE_INFINITY;
  return ageA === ageB ? a.node < b.node : ageA > ageB;
}

function wait(why: string, notable = false): SnapshotDecision {
  return { kind: 'wait', why, notable };
}
