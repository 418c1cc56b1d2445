/** Collects the newest changes up to a limit, and summarizes each mass delete in one row. */
import { formatKey, type RevisionSample, type ScanProgress, type StoredChange } from '@etcd-agent/etcd';
import { historyLimits, type KeyChange } from '@etcd-agent/protocol';
import { type AttributedChangeRow, type ChangeAuthors, unattributedRow } from './authors.js';
import { type ChangeRow, displayKey, mergeChangeRows, toChangeRow } from './change-row.js';
import { DeleteRun, type Transaction, trackedKeysMax } from './delete-run.js';
import { joinMassDeletes } from './mass-deletes.js';

/** Each delete request stays in memory until its user is known. Older ones are left for the next page. */
const deleteRequestsMax = 200_000;
/** How far a quick search continues beyond a delete. Reading this much takes well under a second. */
const bytesBeyondDeleteMax = 128 * 1024 ** 2;
/** Each record takes as long as this many additional bytes. */
const recordCostBytes = 1_024;

/** Expiries have their own runs, because they would otherwise connect unrelated deletes. */
type RunKind = 'leased' | 'permanent';

export class ChangeList {
  private readonly puts: ChangeRow[] = [];
  private readonly closedRuns: (readonly ChangeRow[])[] = [];
  private readonly openRuns = new Map<RunKind, DeleteRun>();
  private transaction: Transaction | undefined;
  /** An estimate, because a run is split differently once its users are known. */
  private rowCount = 0;
  private deleteRequests = 0;
  private newestOmitted: number | undefined;
  /** How much was read since the last delete that can be undone. Undefined until there is one. */
  private bytesBeyondDelete: number | undefined;

  constructor(
    private readonly limit: number,
    private readonly samples: readonly RevisionSample[],
  ) {}

  /**
   * Takes the changes newest first. Returns false if older ones are no longer needed.
   * @param leased the number of leased keys that this change's revision deleted
   */
  add(change: StoredChange, leased: number): boolean {
    if (change.revision !== this.transaction?.revision) {
      this.finishTransaction();
      // The limit must not cut a mass delete, whose undo would then restore only some of its keys.
      if (this.newestOmitted !== undefined && !this.openRuns.has('permanent')) return false;
      this.transaction = { revision: change.revision, puts: [], deletes: undefined, deletedKeys: [] };
    }
    const { puts, deletes, deletedKeys } = this.transaction;
    const row = toChangeRow(change);
    if (row.operation === 'delete') {
      this.transaction.deletes = deletes === undefined ? { ...row, leased } : mergeChangeRows(deletes, row);
      if (deletedKeys.length < trackedKeysMax) deletedKeys.push(row.key);
    } else puts.push(row);
    return true;
  }

  /** Notes how far the scan has come among the keys that are not listed. Returns false if older changes are no longer needed. */
  advance({ revision, records, bytes }: ScanProgress): boolean {
    if (this.bytesBeyondDelete !== undefined) this.bytesBeyondDelete += bytes + records * recordCostBytes;
    if (revision === this.transaction?.revision) return true;
    this.finishTransaction();
    for (const [kind, run] of this.openRuns) if (run.isFarFrom(revision)) this.closeRun(kind);
    return this.newestOmitted === undefined || this.openRuns.has('permanent');
  }

  /** Whether the list has a delete that can be undone, and a quick search may stop without cutting it or another. */
  get isFarBeyondDelete(): boolean {
    if (this.transaction !== undefined || this.openRuns.has('permanent')) return false;
    return (this.bytesBeyondDelete ?? 0) >= bytesBeyondDeleteMax;
  }

  /** Takes the place of `add` for a change that is listed elsewhere, so that no row's undo includes it. */
  addBoundary(): void {
    this.finishTransaction();
    if (this.openRuns.has('permanent')) this.closeRun('permanent');
  }

  /** Returns the rows whose authors `summarize` needs. */
  finish(): ChangeRow[] {
    this.finishTransaction();
    for (const kind of this.openRuns.keys()) this.closeRun(kind);
    return [...this.puts, ...this.closedRuns.flat()];
  }

  /** Returns the rows, newest first. */
  summarize(authors: ChangeAuthors): {
    readonly rows: readonly AttributedChangeRow[];
    readonly more: boolean;
  } {
    const attribute = (rows: readonly ChangeRow[]) => rows.map((row) => authors.attribute(row));
    const rows = [...this.closedRuns.map(attribute).flatMap(joinMassDeletes), ...attribute(this.puts)]
      .filter(({ lastRevision }) => lastRevision >= (this.newestOmitted ?? 0))
      .sort((a, b) => b.lastRevision - a.lastRevision);
    return {
      rows: rows.slice(0, this.limit),
      more: this.newestOmitted !== undefined || rows.length > this.limit,
    };
  }

  private finishTransaction(): void {
    const { transaction, openRuns } = this;
    if (transaction === undefined) return;
    this.transaction = undefined;
    const { revision, puts, deletes } = transaction;
    const ownKind = deletes && (deletes.leased === deletes.keys ? 'leased' : 'permanent');
    for (const [kind, run] of openRuns)
      if (this.deleteRequests >= deleteRequestsMax || !run.canExtendTo(transaction, kind === ownKind))
        this.closeRun(kind);
    if (ownKind === 'permanent') this.bytesBeyondDelete = 0;
    if (ownKind !== undefined) {
      if (!openRuns.has(ownKind) && this.admits(revision)) openRuns.set(ownKind, new DeleteRun(this.samples));
      this.deleteRequests += 1;
    }
    for (const [kind, run] of openRuns) run.extendTo(transaction, kind === ownKind);
    for (const put of puts) {
      if (!this.admits(revision)) break;
      this.puts.push(put);
      this.rowCount += 1;
    }
  }

  /** Returns whether another row fits, and records the omission if it does not. */
  private admits(revision: number): boolean {
    if (this.rowCount >= this.limit || this.deleteRequests >= deleteRequestsMax)
      this.newestOmitted ??= revision;
    return this.newestOmitted === undefined;
  }

  private closeRun(kind: RunKind): void {
    const { rows } = this.openRuns.get(kind)!;
    this.openRuns.delete(kind);
    this.closedRuns.push(rows);
    this.rowCount += joinMassDeletes(rows.map(unattributedRow)).length;
  }
}

export function describeChangeRow(
  row: AttributedChangeRow,
  searchedBytes: number,
  withValue: boolean,
): Omit<KeyChange, 'at'> {
  const { revision, lastRevision, operation, keys, leased, user, value } = row;
  const key = Buffer.from(displayKey(row, searchedBytes), 'latin1');
  const hasValue = withValue && operation !== 'delete';
  return {
    revision,
    lastRevision,
    operation: row.isExpiry ? 'expire' : operation,
    key: formatKey(key.subarray(0, historyLimits.keyBytesMax)),
    keys,
    leased,
    user,
    ...(hasValue && { value: formatKey(Buffer.from(value, 'latin1')) }),
    truncated: key.length > historyLimits.keyBytesMax || (hasValue && row.valueBytes > value.length),
  };
}
