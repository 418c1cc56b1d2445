/**
 * Tracks the last time this member was known to have every acknowledged write. A linearizable read waits until the
 * member has applied all writes that were acknowledged before the read began. It is therefore enough to record when the
 * last successful read began, along with a raft index that the member reached afterward.
 *
 * The index is taken from the first status poll after the read. etcd may report a lower index after a restart, so the
 * index is accepted only once a second poll confirms that etcd has not restarted.
 */
import type { EndpointObservation } from './observe-cluster.js';

export interface ServedRead {
  readonly memberId: string;
  /** Start time of the linearizable read, according to this node's clock. */
  readonly at: string;
  /** Every write acknowledged before `at` is at or below this index. */
  readonly index: string;
}

export interface ObservationTimes {
  readonly at: Date;
  readonly fromMs: number;
  readonly untilMs: number;
}

interface Read {
  readonly memberId: string;
  readonly at: string;
  readonly pid: number;
  readonly untilMs: number;
}

export class ServedReadTracker {
  private read: Read | undefined;
  private indexedRead: (Read & { readonly index: string }) | undefined;

  constructor(private known: ServedRead | undefined) {}

  /**
   * Records the result of polling the local etcd. `pid` is etcd's PID at the start of the poll, or undefined if etcd
   * was not running.
   */
  add(
    own: Pick<EndpointObservation, 'status' | 'list'> | undefined,
    pid: number | undefined,
    { at, fromMs, untilMs }: ObservationTimes,
  ): void {
    if (pid === undefined || this.indexedRead?.pid !== pid) this.indexedRead = undefined;
    // Polls can overlap, so use this result only if its poll started after the previous poll finished.
    if (this.indexedRead !== undefined && fromMs >= this.indexedRead.untilMs) {
      this.known = {
        memberId: this.indexedRead.memberId,
        at: this.indexedRead.at,
        index: this.indexedRead.index,
      };
      this.indexedRead = undefined;
    }
    const status = own?.status;
    if (status === undefined || pid === undefined) return;
    const { memberId, raftAppliedIndex, raftIndex } = status;
    if (this.read?.memberId === memberId && fromMs >= this.read.untilMs) {
      const index = raftAppliedIndex === '0' ? raftIndex : raftAppliedIndex;
      this.indexedRead = { ...this.read, index, untilMs };
    }
    if (own?.list !== undefined) this.read = { memberId, at: at.toISOString(), pid, untilMs };
  }

  last(): ServedRead | undefined {
    return this.known;
  }
}
