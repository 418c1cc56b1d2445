/**
 * Finds forks in the bucket's log. If a cluster loses committed entries, it reuses their raft indexes, and the bucket
 * gets two branches under one history. Their names look like any overlap, so the entries must be compared.
 */
import { firstConflict, type LogEntry, type SegmentName } from '@etcd-agent/etcd';

type Segment = SegmentName & { readonly modifiedAt: string };

export interface LogFork {
  /** The first raft index at which the branches differ. */
  readonly index: number;
  /** When the later branch's first segment was uploaded, by the bucket's clock. */
  readonly uploadedMs: number;
}

/** @param read returns undefined for an unreadable segment, which fails the restore only if the replay needs it */
export async function findLogForks<T extends Segment>(
  segments: readonly T[],
  read: (segment: T) => Promise<readonly LogEntry[] | undefined>,
): Promise<LogFork[]> {
  const conflicts: (LogFork & { readonly lostMs: number })[] = [];
  let open: { readonly segment: T; entries?: ReturnType<typeof read> }[] = [];
  for (const segment of segments.toSorted((a, b) => a.after - b.after)) {
    open = open.filter((other) => other.segment.last > segment.after);
    const current: (typeof open)[number] = { segment };
    for (const other of open) {
      current.entries ??= read(segment);
      other.entries ??= read(other.segment);
      const [ours, theirs] = await Promise.all([current.entries, other.entries]);
      if (ours === undefined || theirs === undefined) continue;
      const index = firstConflict({ ...segment, entries: ours }, { ...other.segment, entries: theirs });
      if (index === undefined) continue;
      const times = [segment, other.segment].map(({ modifiedAt }) => Date.parse(modifiedAt));
      conflicts.push({ index, lostMs: Math.min(...times), uploadedMs: Math.max(...times) });
    }
    open.push(current);
  }
  // A branch begins with its first upload. Its later conflicts with the same lost branch are not new forks.
  const forks: LogFork[] = [];
  for (const { index, lostMs, uploadedMs } of conflicts.sort((a, b) => a.uploadedMs - b.uploadedMs)) {
    const known = forks.find((fork) => lostMs < fork.uploadedMs);
    if (known === undefined) forks.push({ index, uploadedMs });
    else forks[forks.indexOf(known)] = { ...known, index: Math.min(known.index, index) };
  }
  return forks;
}

/** Whether a segment or snapshot that reaches `index` may belong to a branch that the cluster has lost. */
export function isAbandoned(forks: readonly LogFork[], index: number, modifiedAt: string): boolean {
  return forks.some((fork) => index >= fork.index && Date.parse(modifiedAt) < fork.uploadedMs);
}
