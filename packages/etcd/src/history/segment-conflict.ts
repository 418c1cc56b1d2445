/** Compares two parts of the log. They conflict only if the cluster lost committed entries and reused their indexes. */
import type { LogSegment } from './segment.js';

export type LogPart = Pick<LogSegment, 'after' | 'last' | 'entries'>;

/** Returns the first raft index that both parts cover and at which they differ. */
export function firstConflict(a: LogPart, b: LogPart): number | undefined {
  const after = Math.max(a.after, b.after);
  const last = Math.min(a.last, b.last);
  const shared = ({ entries }: LogPart) => entries.filter(({ index }) => index > after && index <= last);
  const ours = shared(a);
  const theirs = shared(b);
  for (const [at, { index, data }] of ours.entries()) {
    const other = theirs[at];
    if (other === undefined) return index;
    if (other.index !== index || Buffer.compare(data, other.data) !== 0) return Math.min(index, other.index);
  }
  return theirs[ours.length]?.index;
}
