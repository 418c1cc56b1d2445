/**
 * Tracks revisions across restores. Clients that watch or cache keys assume that revisions only increase. For example,
 * a client at revision 900 requests only later changes, so it would miss writes if the cluster went back to revision
 * 500. A restore therefore bumps the revision past the highest one that any member has reached.
 */
import { bumpRevisionMax } from '@etcd-agent/protocol';

/** The revisions before and after a restore's revision bump. */
interface RevisionBump {
  readonly from: string;
  readonly to: string;
}

/** The revision history of a restored cluster. Revisions are decimal strings. */
export interface RevisionHistory {
  /** The highest revision that any member has ever reached, across all restores. */
  readonly highest: string;
  /**
   * The most recent revision bumps, oldest first. Used to exclude bumps when counting the changes made since a snapshot
   * was taken.
   */
  readonly raises: readonly RevisionBump[];
  /** Whether the last restore reused revision numbers that clients had already seen. */
  readonly repeated?: boolean;
  /**
   * Whether the cluster has had restores whose revision bumps were not recorded. Each such restore either bumped the
   * revision by one billion or left it unchanged.
   */
  readonly unnoted?: boolean;
}

/**
 * The default amount that a restore adds to the revision, as recommended by the etcd docs. The margin also covers any
 * writes that arrive before the members are stopped.
 */
const bumpSize = 1_000_000_000n;
const bumpsMax = 50;

/**
 * Combines the recorded revision history with the members' current revisions (`observed`). If no history was recorded,
 * assumes that each earlier restore applied the default bump. `previousClusters` is the number of earlier restores.
 */
export function currentRevisionHistory(
  observed: readonly string[],
  remembered: RevisionHistory | undefined,
  previousClusters: number,
): RevisionHistory {
  let highest = BigInt(remembered?.highest ?? '0');
  // Include the revision at which the cluster started after the last restore. Clients have seen that revision, even if
  // no member is available to report it.
  const startRevisions = remembered?.raises.slice(-1).map(({ to }) => to) ?? [];
  for (const revision of [...observed, ...startRevisions].map(BigInt))
    if (revision > highest) highest = revision;
  if (remembered !== undefined) return { highest: String(highest), raises: remembered.raises };
  const raised = bumpSize * BigInt(previousClusters);
  return { highest: String(highest + raised), raises: [], unnoted: previousClusters > 0 };
}

/** Returns the bump to add to `revision` so that no client sees the same revision twice. */
export function requiredRevisionBump(highest: string, revision: string): number {
  const gap = BigInt(highest) - BigInt(revision);
  const raise = (gap > 0n ? gap : 0n) + bumpSize;
  return Number(raise > BigInt(bumpRevisionMax) ? BigInt(bumpRevisionMax) : raise);
}

/**
 * Counts the changes between the snapshot's revision (`file`) and the current revision (`now`), excluding revision
 * bumps from restores.
 */
export function countChangesSinceSnapshot(
  now: string,
  file: string,
  { raises, unnoted }: RevisionHistory,
): bigint {
  const snapshotRevision = BigInt(file);
  let at = BigInt(now);
  if (unnoted === true) return at > snapshotRevision ? (at - snapshotRevision) % bumpSize : 0n;
  let changes = 0n;
  for (const { from, to } of [...raises].reverse()) {
    if (snapshotRevision >= BigInt(to) || at < BigInt(to)) continue;
    changes += at - BigInt(to);
    at = BigInt(from);
  }
  return changes + (at > snapshotRevision ? at - snapshotRevision : 0n);
}

/**
 * Returns the revision history to record after a restore. `from` is the snapshot's revision, and `bump` is the amount
 * added to it.
 */
export function revisionHistoryAfterRestore(
  { highest, raises }: RevisionHistory,
  from: string,
  bump: number,
): RevisionHistory {
  const startRevisions = BigInt(from) + BigInt(bump);
  const repeated = startRevisions <= BigInt(highest);
  // If the restore reuses revision numbers, discard the revision bumps recorded after the snapshot was taken, because
  // they no longer apply.
  const known = repeated ? raises.filter(({ to }) => BigInt(to) <= BigInt(from)) : raises;
  const next = bump === 0 ? known : [...known, { from, to: String(startRevisions) }];
  return { highest, raises: next.slice(-bumpsMax), repeated };
}

/** The clients that must be stopped before a restore moves the etcd revision backward. */
export const watchingClientsText =
  'Kubernetes API servers, Patroni, and any other clients that watch or cache keys';

/** Warning shown before the confirmation prompt if the revision may move backward. */
export const stopWatchersWarning = `The revision may move backward. First stop ${watchingClientsText}.\n`;
