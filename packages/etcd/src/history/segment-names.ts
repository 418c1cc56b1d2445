/** The names of archived log segments. A listing alone shows what can be recovered, and where the gaps are. */

/** The raft entries above `after`, up to and including `last`. */
export interface IndexRange {
  readonly after: number;
  readonly last: number;
}

/** Replaying the segment reaches at least `revision`, which was current at `atMs`. */
export interface SegmentName extends IndexRange {
  readonly revision: number;
  readonly atMs: number;
}

/** Names sort by their last index, so a listing can start at a snapshot. */
export function segmentName({ after, last, revision, atMs }: SegmentName): string {
  return `${segmentNamePrefix(last)}-${after + 1}-rev${revision}-${atMs}`;
}

export function segmentNamePrefix(last: number): string {
  return String(last).padStart(15, '0');
}

/** Returns undefined for any other file. */
export function parseSegmentName(file: string, extension: string): SegmentName | undefined {
  const found = /^(\d{15})-(\d{1,15})-rev(\d{1,15})-(\d{1,15})(\.\w+)$/.exec(file);
  if (found?.[5] !== extension) return undefined;
  const [last, first, revision, atMs] = found.slice(1).map(Number) as [number, number, number, number];
  return { after: first - 1, last, revision, atMs };
}

/**
 * Returns the segments that continue the log after `index`, up to the first gap. They may overlap.
 * @param segments sorted by their last index
 */
export function contiguousSegmentsAfter<T extends IndexRange>(segments: readonly T[], index: number): T[] {
  const chain: T[] = [];
  for (const segment of segments) {
    const lastIndex = chain.at(-1)?.last ?? index;
    if (segment.after <= lastIndex && segment.last > lastIndex) chain.push(segment);
  }
  return chain;
}

/** Sorts the ranges, and joins those that overlap or touch. */
export function mergeRanges(ranges: readonly IndexRange[]): IndexRange[] {
  const merged: { after: number; last: number }[] = [];
  for (const { after, last } of ranges.toSorted((a, b) => a.after - b.after)) {
    const previous = merged.at(-1);
    if (previous !== undefined && after <= previous.last) previous.last = Math.max(previous.last, last);
    else merged.push({ after, last });
  }
  return merged;
}

/** Returns the only segment whose samples can resolve a time. Each segment repeats its predecessor's last sample. */
export function segmentAtTime<T extends SegmentName>(segments: readonly T[], atMs: number): T | undefined {
  return segments.find((segment) => segment.atMs > atMs) ?? segments.at(-1);
}

interface Moment {
  readonly revision: number;
  readonly at: string;
}

/** Returns how far the log continues a snapshot, and the newest revision in any segments beyond a gap. */
export function logExtent(
  segments: readonly SegmentName[],
  index: number,
  snapshot: Moment,
): { readonly until: Moment; readonly afterGap: number | null } {
  const lastIndex = contiguousSegmentsAfter(segments, index).at(-1);
  const newest = segments.at(-1);
  return {
    until:
      lastIndex && lastIndex.revision >= snapshot.revision
        ? { revision: lastIndex.revision, at: new Date(lastIndex.atMs).toISOString() }
        : snapshot,
    afterGap: newest && newest.last > (lastIndex?.last ?? index) ? newest.revision : null,
  };
}
