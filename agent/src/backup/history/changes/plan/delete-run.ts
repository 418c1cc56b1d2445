/**
 * A run is a series of deletes in quick succession, between which none of the deleted keys was written. For any part of
 * a run, the state before it therefore has the last value of each deleted key, and the state after it lacks exactly
 * those keys. The undo relies on this.
 */
import { type RevisionSample, revisionSamplesAround, sampleAgeMsMax } from '@etcd-agent/etcd';
import type { ChangeRow } from './change-row.js';

/** The changes of one revision. */
export interface Transaction {
  readonly revision: number;
  readonly puts: ChangeRow[];
  deletes: ChangeRow | undefined;
  /** At most `trackedKeysMax`. */
  readonly deletedKeys: string[];
}

/** Limits the memory of a run. Beyond it, any key counts as one of the run's. */
export const trackedKeysMax = 100_000;
/** Without timestamps, deletes belong together if at most this many revisions lie between them. */
const revisionsApartMax = 10;

/** Grows backward in time. */
export class DeleteRun {
  /** One row per revision, newest first. */
  readonly rows: ChangeRow[] = [];
  private readonly deleted = new Set<string>();
  private readonly created = new Set<string>();
  /** The keys of deletes that are not part of this run, such as expiries. */
  private readonly deletedByOthers = new Set<string>();

  constructor(private readonly samples: readonly RevisionSample[]) {}

  isFarFrom(olderRevision: number): boolean {
    return areRevisionsFarApart(this.samples, olderRevision, this.rows.at(-1)!.revision);
  }

  canExtendTo({ revision, puts, deletedKeys }: Transaction, isMember: boolean): boolean {
    if (this.isFarFrom(revision)) return false;
    if (puts.some((put) => this.conflictsWith(put))) return false;
    if (!isMember || this.created.size === 0) return true;
    return deletedKeys.length < trackedKeysMax && !deletedKeys.some((key) => mayContain(this.created, key));
  }

  /** @param isMember whether the transaction's deletes are part of this run */
  extendTo({ puts, deletes, deletedKeys }: Transaction, isMember: boolean): void {
    if (isMember) this.rows.push(deletes!);
    for (const key of deletedKeys) track(isMember ? this.deleted : this.deletedByOthers, key);
    for (const { operation, key } of puts) if (operation === 'create') track(this.created, key);
  }

  private conflictsWith({ operation, key }: ChangeRow): boolean {
    // An update may have attached the lease with which the key expired, and an undo must not restore that key.
    return mayContain(this.deleted, key) || (operation === 'update' && mayContain(this.deletedByOthers, key));
  }
}

export function areRevisionsFarApart(
  samples: readonly RevisionSample[],
  older: number,
  newer: number,
  ms: number = sampleAgeMsMax,
): boolean {
  const fromMs = revisionSamplesAround(samples, older)?.[0].atMs;
  const untilMs = revisionSamplesAround(samples, newer)?.[0].atMs;
  return fromMs === undefined || untilMs === undefined
    ? newer - older > revisionsApartMax * Math.max(1, ms / sampleAgeMsMax)
    : untilMs - fromMs > ms;
}

function track(keys: Set<string>, key: string): void {
  if (keys.size < trackedKeysMax) keys.add(key);
}

function mayContain(keys: ReadonlySet<string>, key: string): boolean {
  return keys.size >= trackedKeysMax || keys.has(key);
}
