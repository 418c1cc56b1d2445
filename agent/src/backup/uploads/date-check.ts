import type { Clock } from '@etcd-agent/platform';
import { isFutureTimestamp } from '@etcd-agent/protocol';

const stepMsMax = 60_000;

/** Notices if the date of the newest backup makes it look more recent than it is. */
export class BackupDateCheck {
  private first = { at: '', originMs: 0, wasFromFuture: false };

  constructor(private readonly clock: Pick<Clock, 'now' | 'monotonicMs'>) {}

  /** Starts watching a date, unless it is the one being watched. */
  watch(at: string): void {
    const nowMs = this.clock.now().getTime();
    if (this.first.at !== at)
      this.first = { at, originMs: this.originMs(), wasFromFuture: isFutureTimestamp(at, nowMs) };
  }

  /** True if the date was in the future when it was first seen, or if the clock has been set back since. */
  isMisleading(at: string): boolean {
    this.watch(at);
    return this.first.wasFromFuture || this.first.originMs - this.originMs() > stepMsMax;
  }

  private originMs(): number {
    return this.clock.now().getTime() - this.clock.monotonicMs();
  }
}
