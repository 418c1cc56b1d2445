/** Counts the deleted keys that had a lease. A delete does not record that; only the key's previous write does. */
import { decodeLatin1, type StoredChange } from '@etcd-agent/etcd';

export class LeasedDeletes {
  private readonly leasedKeys = new Set<string>();
  private readonly counts = new Map<number, number>();

  /** Takes all stored changes, oldest first. */
  add({ revision, operation, key, hasLease }: StoredChange): void {
    if (hasLease) this.leasedKeys.add(decodeLatin1(key));
    else if (this.leasedKeys.delete(decodeLatin1(key)) && operation === 'delete')
      this.counts.set(revision, this.at(revision) + 1);
  }

  at(revision: number): number {
    return this.counts.get(revision) ?? 0;
  }
}
