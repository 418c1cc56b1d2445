/** Tracks the coordinator commands that are changing the cluster. Each is a lease, so a killed command cannot mute alerts. */
import type { Clock } from '@etcd-agent/platform';

export class PlannedChanges {
  private readonly untilMs = new Map<string, number>();
  private finishedMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly clock: Pick<Clock, 'monotonicMs'>) {}

  /** Starts or renews a lease, or ends it if `forMs` is 0. */
  announce(id: string, forMs: number): void {
    this.untilMs.set(id, this.clock.monotonicMs() + forMs);
    this.dropExpired();
  }

  isActive(): boolean {
    this.dropExpired();
    return this.untilMs.size > 0;
  }

  /** The time since the last change finished, or 0 during a change. */
  unchangedMs(): number {
    return this.isActive() ? 0 : this.clock.monotonicMs() - this.finishedMs;
  }

  private dropExpired(): void {
    const nowMs = this.clock.monotonicMs();
    for (const [id, untilMs] of this.untilMs) {
      if (untilMs > nowMs) continue;
      this.untilMs.delete(id);
      this.finishedMs = Math.max(this.finishedMs, untilMs);
    }
  }
}
