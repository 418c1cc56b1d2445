/**
 * Finds the user behind each change. The database has no users and the raft log has no revisions, so a change is
 * attributed to the requests that could have caused it between the two nearest samples, if they all have the same user.
 */
import {
  decodeLatin1,
  formatKey,
  type IndexRange,
  prefixRange,
  type RaftRequest,
  type RequestedWrite,
  type RevisionSample,
  revisionSamplesAround,
} from '@etcd-agent/etcd';
import { loadReportLimits } from '@etcd-agent/protocol';
import type { ChangeRow } from './change-row.js';

export interface AttributedChangeRow extends ChangeRow {
  readonly user: string | null;
  readonly isExpiry: boolean;
  /** If the request deleted a prefix, the number of its path segments. */
  readonly prefixDepth: number | null;
}

/** The raft entries between two samples, and the rows that they caused. */
interface Interval extends IndexRange {
  readonly rowsByKey: Map<string, ChangeRow[]>;
  readonly deletes: ChangeRow[];
  hasRevocation: boolean;
}

type Cause = Pick<AttributedChangeRow, 'user' | 'prefixDepth'>;
type KeyWrite = Extract<RequestedWrite, { key: Uint8Array }>;

export function unattributedRow(row: ChangeRow): AttributedChangeRow {
  return { ...row, user: null, isExpiry: false, prefixDepth: null };
}

export class ChangeAuthors {
  private readonly intervals: Interval[] = [];
  private readonly intervalsBySample = new Map<RevisionSample, Interval>();
  private readonly causes = new Map<ChangeRow, Cause>();

  /** @param rows of one revision each */
  constructor(
    rows: readonly ChangeRow[],
    private readonly samples: readonly RevisionSample[],
  ) {
    for (const row of rows) {
      const interval = this.intervalOf(row);
      if (interval === undefined) continue;
      if (row.operation === 'delete') interval.deletes.push(row);
      for (const key of new Set([row.key, row.lastKey]))
        interval.rowsByKey.set(key, [row].concat(interval.rowsByKey.get(key) ?? []));
    }
  }

  needs({ after, last }: IndexRange): boolean {
    return this.intervals.some((interval) => interval.after < last && interval.last > after);
  }

  /** A request may be added more than once. */
  add(index: number, request: RaftRequest): void {
    const user = formatKey(request.user.subarray(0, loadReportLimits.userBytesMax)) || null;
    for (const interval of this.intervals.filter(({ after, last }) => after < index && index <= last))
      for (const write of request.writes) {
        interval.hasRevocation ||= write.kind === 'leaseRevocations';
        if (!('key' in write)) continue;
        const cause = { user, prefixDepth: prefixDepthOf(write) };
        for (const row of possibleEffects(write, interval))
          this.causes.set(row, combined(this.causes.get(row) ?? cause, cause));
      }
  }

  attribute(row: ChangeRow): AttributedChangeRow {
    const cause = this.causes.get(row);
    const isExpiry =
      cause === undefined && row.leased === row.keys && this.intervalOf(row)?.hasRevocation === true;
    return { ...unattributedRow(row), ...cause, isExpiry };
  }

  private intervalOf({ revision }: ChangeRow): Interval | undefined {
    const [before, after] = revisionSamplesAround(this.samples, revision) ?? [];
    if (before === undefined || after === undefined) return undefined;
    if (!this.intervalsBySample.has(before)) {
      const indexes = { after: before.minIndex, last: after.maxIndex };
      const interval: Interval = { ...indexes, rowsByKey: new Map(), deletes: [], hasRevocation: false };
      this.intervals.push(interval);
      this.intervalsBySample.set(before, interval);
    }
    return this.intervalsBySample.get(before);
  }
}

function possibleEffects({ kind, key, operand }: KeyWrite, { rowsByKey, deletes }: Interval): ChangeRow[] {
  const from = decodeLatin1(key);
  const sameKey = rowsByKey.get(from) ?? [];
  if (kind === 'deletes') return sameKey.filter(({ operation }) => operation === 'delete');
  if (kind === 'puts')
    return sameKey.filter(
      ({ operation, value, valueBytes }) =>
        operation !== 'delete' &&
        operand.length === valueBytes &&
        decodeLatin1(operand.subarray(0, value.length)) === value,
    );
  const end = decodeLatin1(operand);
  const covers = (each: string) => each >= from && (end === '\0' || each < end);
  const covered = deletes.filter((row) => covers(row.key) || covers(row.lastKey));
  // A request causes only one revision, and an expiry cannot explain the delete of a key without a lease.
  const permanent = covered.filter(({ leased, keys }) => leased < keys);
  return permanent.length > 0 ? permanent : covered;
}

function prefixDepthOf({ kind, key, operand }: KeyWrite): number | null {
  if (kind !== 'rangeDeletes') return null;
  const { end } = prefixRange(key);
  if (end === 'toLast' || decodeLatin1(end) !== decodeLatin1(operand)) return null;
  return decodeLatin1(key).split('/').filter(Boolean).length;
}

/** The narrower of two requests is the more likely cause, but that is too uncertain to name its user. */
function combined(a: Cause, b: Cause): Cause {
  return {
    user: a.user === b.user ? a.user : null,
    prefixDepth:
      a.prefixDepth === null || b.prefixDepth === null ? null : Math.max(a.prefixDepth, b.prefixDepth),
  };
}
