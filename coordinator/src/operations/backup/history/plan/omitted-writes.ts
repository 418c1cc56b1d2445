/** Counts the archived writes that a restore without `--until` leaves out. */
import type { ArchiveRange } from './recovery-windows.js';

export interface OmittedWrites {
  readonly revisions: number;
  /** The time of the last recoverable state. */
  readonly at: string;
  /** The arguments that include the writes. The snapshot is named, because `latest` will mean the restored data. */
  readonly snapshot: string;
  readonly until: string;
}

/**
 * Returns undefined if nothing after the snapshot can be recovered.
 * @param ranges those of the snapshot's history
 */
export function omittedWrites(revision: number, ranges: readonly ArchiveRange[]): OmittedWrites | undefined {
  const [best] = ranges.toSorted(
    (a, b) => b.until.revision - a.until.revision || b.from.revision - a.from.revision,
  );
  if (best === undefined || best.until.revision <= revision) return undefined;
  const { where, name, until, afterGap } = best;
  return {
    revisions: until.revision - revision,
    at: until.at,
    snapshot: `${where}:${name}`,
    until: afterGap === null ? 'end' : String(until.revision),
  };
}
