/**
 * Revisions across restores. Programs that watch keys, or keep a cache of them, rely on revisions that only rise: one that has seen
 * revision 900 asks for what came after it, and never learns that other data took the place of the first 900. So what is put in the place
 * of data begins above the highest revision that any member has had. Pure.
 */
import { bumpRevisionMax } from '@etcd-agent/protocol';

/** The data of a snapshot at revision `from` went on at revision `to`. */
interface Raise {
  readonly from: string;
  readonly to: string;
}

/** What is remembered of a cluster whose data was put in another's place. Revisions are decimal. */
export interface Revisions {
  /** The highest that any member ever had, before the data of today too. */
  readonly highest: string;
  /** All that there were, the oldest first: what is restored next may be data that is not of today. */
  readonly raises: readonly Raise[];
  /** The data of today began at a revision that clients had seen with other data. */
  readonly repeated?: boolean;
  /** There were restores before this was noted. Each raised the revision by a thousand million, if at all. */
  readonly unnoted?: boolean;
}

/** As etcd's documentation recommends. It also covers what is written until the members stop. */
const raiseBy = 1_000_000_000n;
const raisesMax = 50;

/** `seen`: revisions of members now; `formerClusters`: how many the record names. */
export function revisionsNow(
  seen: readonly string[],
  remembered: Revisions | undefined,
  formerClusters: number,
): Revisions {
  let highest = BigInt(remembered?.highest ?? '0');
  // Where nobody has any data left to tell, clients have still seen where the last restore began.
  const began = remembered?.raises.slice(-1).map(({ to }) => to) ?? [];
  for (const revision of [...seen, ...began].map(BigInt)) if (revision > highest) highest = revision;
  if (remembered !== undefined) return { highest: String(highest), raises: remembered.raises };
  const raised = raiseBy * BigInt(formerClusters);
  return { highest: String(highest + raised), raises: [], unnoted: formerClusters > 0 };
}

/** How far data at `revision` is raised, so that nobody sees a revision twice. */
export function raiseAbove(highest: string, revision: string): number {
  const gap = BigInt(highest) - BigInt(revision);
  const raise = (gap > 0n ? gap : 0n) + raiseBy;
  return Number(raise > BigInt(bumpRevisionMax) ? BigInt(bumpRevisionMax) : raise);
}

/** How many changes data at `now` has that a snapshot at `file` lacks. What a restore has skipped was never a change. */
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

/** What is to be remembered once data at `from`, raised by `bump`, is in place. */
export function revisionsAfter({ highest, raises }: Revisions, from: string, bump: number): Revisions {
  const began = BigInt(from) + BigInt(bump);
  const repeated = began <= BigInt(highest);
  // A revision tells whose data it is for as long as none comes again.
  const known = repeated ? raises.filter(({ to }) => BigInt(to) <= BigInt(from)) : raises;
  const next = bump === 0 ? known : [...known, { from, to: String(began) }];
  return { highest, raises: next.slice(-raisesMax), repeated };
}

/** Who has to be stopped before, where the revision cannot be kept from going back. */
export const watchingClients =
  "Kubernetes' API servers, Patroni, and whatever else watches keys or keeps a cache of them";

/** Before the question whether to go on. */
export const stopWatchersFirst = `The revision goes back. Stop ${watchingClients} first.\n`;
