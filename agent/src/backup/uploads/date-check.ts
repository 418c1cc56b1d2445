import type { Clock } from '@etcd-agent/platform';
import { isFromFuture } from '@etcd-agent/protocol';

const stepMsMax = 60_000;

/** Notices if the date of the newest backup makes it look more recent than it is. */
export class DateCheck {
  private first = { at: '', originMs: 0, wasFromFuture: false };

  constructor(private readonly clock: Pick<Clock, 'now' | 'monotonicMs'>) {}

  /** True if the date was in the future when it was first checked, or if the clock has been set back since. */
  isMisleading(at: string): boolean {
    const nowMs = this.clock.now().getTime();
    const originMs = nowMs - this.clock.monotonicMs();
    if (this.first.at !== at) this.first = { at, originMs, wasFromFuture: isFromFuture(at, nowMs) };
    return this.first.wasFromFuture || this.first.originMs - originMs > stepMsMax;
  }
}
