/** Lets an operator's restore or recovery interrupt and postpone the agent's routine tests and comparisons. */

import type { Clock } from '@etcd-agent/platform';

export class RoutineWork {
  private controller = new AbortController();
  private postponedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly clock: Pick<Clock, 'monotonicMs'>) {}

  /** Replaces any earlier postponement, so 0 ends it. */
  postpone(forMs: number): void {
    this.postponedUntilMs = this.clock.monotonicMs() + forMs;
    if (forMs > 0) this.controller.abort(new Error('interrupted by a restore or recovery'));
  }

  get isPostponed(): boolean {
    return this.clock.monotonicMs() < this.postponedUntilMs;
  }

  /** Returns the signal for work that starts now. It is already aborted during a postponement. */
  signal(): AbortSignal {
    if (this.controller.signal.aborted && !this.isPostponed) this.controller = new AbortController();
    return this.controller.signal;
  }
}
