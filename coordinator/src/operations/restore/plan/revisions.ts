/**
 * Tracks revisions across restores. Clients that watch or cache keys assume that revisions only increase. A client at
 * revision 900 requests only later changes, so it would not notice that the earlier history was replaced. Restored data
 * therefore starts above the highest revision that any member has reached. Pure.
 */
import { bumpRevisionMax } from '@etcd-agent/protocol';

/** A restore raised a snapshot's revision from `from` to `to`. */
interface Raise {
  readonly from: string;
  readonly to: string;
}

/** The revision history of a restored cluster. Revisions are decimal strings. */
export interface Revisions {
  /** The highest revision that any member has reached, including before earlier restores. */
  readonly highest: string;
  /** All revision bumps, oldest first. Old entries are kept because the next snapshot may predate earlier restores. */
  readonly raises: readonly Raise[];
  /** The current data started at a revision that clients had already seen with different data. */
  readonly repeated?: boolean;
  /** Some restores predate revision tracking. Each raised the revision by either one billion or zero. */
  readonly unnoted?: boolean;
}

/** The amount recommended by the etcd documentation. It also covers writes made before the members stop. */
const raiseBy = 1_000_000_000n;
const raisesMax = 50;

/** `seen` holds the members' current revisions. `formerClusters` is the number of previous clusters in the record. */
export function revisionsNow(
  seen: readonly string[],
  remembered: Revisions | undefined,
  formerClusters: number,
): Revisions {
  let highest = BigInt(remembered?.highest ?? '0');
  // Even if all members have lost their data, clients have seen the starting revision of the last restore.
  const began = remembered?.raises.slice(-1).map(({ to }) => to) ?? [];
  for (const revision of [...seen, ...began].map(BigInt)) if (revision > highest) highest = revision;
  if (remembered !== undefined) return { highest: String(highest), raises: remembered.raises };
  const raised = raiseBy * BigInt(formerClusters);
  return { highest: String(highest + raised), raises: [], unnoted: formerClusters > 0 };
}

/** Returns the amount to raise `revision` by so that no client sees a revision twice. */
export function requiredRevisionBump(highest: string, revision: string): number {
  const gap = BigInt(highest) - BigInt(revision);
  const raise = (gap > 0n ? gap : 0n) + raiseBy;
  return Number(raise > BigInt(bumpRevisionMax) ? BigInt(bumpRevisionMax) : raise);
}

/** Counts the changes between the snapshot revision `file` and revision `now`, excluding revisions skipped by restores. */
export function changesSince(now: string, file: string, { raises, unnoted }: Revisions): bigint {
  const wanted = BigInt(file);
  let at = BigInt(now);
  if (unnoted === true) return at > wanted ? (at - wanted) % raiseBy : 0n;
  let changes = 0n;
  for (const { from, to } of [...raises].reverse()) {
    if (wanted >= BigInt(to) || at < BigInt(to)) continue;
    changes += at - BigInt(to);
    at = BigInt(from);
  }
  return changes + (at > wanted ? at - wanted : 0n);
}

/** Returns the history to record after restoring a snapshot at revision `from`, raised by `bump`. */
export function revisionsAfter({ highest, raises }: Revisions, from: string, bump: number): Revisions {
  const began = BigInt(from) + BigInt(bump);
  const repeated = began <= BigInt(highest);
  // Reused revisions are ambiguous, so drop the bumps that came after the snapshot.
  const known = repeated ? raises.filter(({ to }) => BigInt(to) <= BigInt(from)) : raises;
  const next = bump === 0 ? known : [...known, { from, to: String(began) }];
  return { highest, raises: next.slice(-raisesMax), repeated };
}

/** The clients that must be stopped before the revision moves backward. */
export const watchingClients =
  'Kubernetes API servers, Patroni, and any other clients that watch or cache keys';

/** Prepended to the confirmation prompt. */
export const stopWatchersFirst = `The revision will move backward. First stop ${watchingClients}.\n`;
