/**
 * Tracks when this node's data was last known to include every acknowledged write. A linearizable read waits until the
 * member has applied all writes acknowledged before the read began. It is therefore enough to record the start time of
 * the last successful read and an index that the member reached afterward.
 *
 * The index comes from the observation after the read. A restarted etcd may report a lower index, so the index is
 * accepted only after one more observation confirms that etcd has not restarted.
 */
import type { EndpointObservation } from './observe-cluster.js';

export interface Served {
  readonly memberId: string;
  /** When the read began, by this node's clock. */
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

export class ServedReads {
  private read: Read | undefined;
  private placed: (Read & { readonly index: string }) | undefined;

  constructor(private known: Served | undefined) {}

  /**
   * Records an observation of the local etcd. `pid` is its PID when the observation began, or undefined if it was not
   * running.
   */
  add(
    own: EndpointObservation | undefined,
    pid: number | undefined,
    { at, fromMs, untilMs }: ObservationTimes,
  ): void {
    if (pid === undefined || this.placed?.pid !== pid) this.placed = undefined;
    // Observations can overlap, so only use one that started after the previous one finished.
    if (this.placed !== undefined && fromMs >= this.placed.untilMs) {
      this.known = { memberId: this.placed.memberId, at: this.placed.at, index: this.placed.index };
      this.placed = undefined;
    }
    const status = own?.status;
    if (status === undefined || pid === undefined) return;
    const { memberId, raftAppliedIndex, raftIndex } = status;
    if (this.read?.memberId === memberId && fromMs >= this.read.untilMs) {
      const index = raftAppliedIndex === '0' ? raftIndex : raftAppliedIndex;
      this.placed = { ...this.read, index, untilMs };
    }
    if (own?.list !== undefined) this.read = { memberId, at: at.toISOString(), pid, untilMs };
  }

  last(): Served | undefined {
    return this.known;
  }
}
