/** Maps times to revisions. etcd stores no timestamps, so the agents record which revision was current when. */

/** A member had `revision` at `atMs`, and at some raft index from `minIndex` to `maxIndex`. */
export interface RevisionSample {
  readonly atMs: number;
  readonly revision: number;
  readonly minIndex: number;
  readonly maxIndex: number;
}

export type TimeResolution =
  | { readonly kind: 'resolved'; readonly sample: RevisionSample }
  /** The clock was set back, so the time occurred twice. */
  | { readonly kind: 'ambiguous' }
  /** No sample is close enough. `before` and `after` are the nearest ones. */
  | {
      readonly kind: 'unknown';
      readonly before: RevisionSample | null;
      readonly after: RevisionSample | null;
    };

/** A time resolves to the state at most this much earlier. */
export const sampleAgeMsMax = 5_000;

/**
 * Finds the state at a time, and never a later one.
 * @param samples from one host, in the order in which they were recorded
 */
export function resolveTimeToRevision(samples: readonly RevisionSample[], atMs: number): TimeResolution {
  const [sample, ...others] = samples.filter((each, at) => {
    const next = samples[at + 1];
    if (atMs < each.atMs || (next !== undefined && atMs >= next.atMs)) return false;
    return next?.revision === each.revision || atMs - each.atMs <= sampleAgeMsMax;
  });
  if (others.some(({ revision }) => revision !== sample?.revision)) return { kind: 'ambiguous' };
  if (sample !== undefined) {
    const isExact = samples[samples.indexOf(sample) + 1]?.revision === sample.revision;
    return { kind: 'resolved', sample: isExact ? { ...sample, atMs } : sample };
  }
  const at = samples.findLastIndex((each) => each.atMs <= atMs);
  return { kind: 'unknown', before: samples[at] ?? null, after: samples[at + 1] ?? null };
}

/** Returns the samples between which a revision was written, unless they are too far apart to date it. */
export function revisionSamplesAround(
  samples: readonly RevisionSample[],
  revision: number,
): readonly [before: RevisionSample, after: RevisionSample] | undefined {
  let low = 0;
  let high = samples.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (samples[middle]!.revision < revision) low = middle + 1;
    else high = middle;
  }
  const before = samples[low - 1];
  const after = samples[low];
  return before && after && Math.abs(after.atMs - before.atMs) <= 3 * sampleAgeMsMax
    ? [before, after]
    : undefined;
}

/** The delimiters on both sides keep a record that a power cut has torn from corrupting the next one. */
export function encodeRevisionSamples(samples: readonly RevisionSample[]): string {
  return samples
    .map((each) => `[${each.atMs} ${each.revision} ${each.minIndex} ${each.maxIndex}]\n`)
    .join('');
}

/** Skips incomplete records. */
export function decodeRevisionSamples(text: string): RevisionSample[] {
  return Array.from(text.matchAll(/\[(\d{1,15}) (\d{1,15}) (\d{1,15}) (\d{1,15})\]/g), (found) => ({
    atMs: Number(found[1]),
    revision: Number(found[2]),
    minIndex: Number(found[3]),
    maxIndex: Number(found[4]),
  }));
}
