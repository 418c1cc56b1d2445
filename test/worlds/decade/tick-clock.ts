import { setImmediate } from 'node:timers/promises';
import type { Clock } from '@etcd-agent/platform';
import { type DecadeWorld, epochMs } from './world.js';

/** One host's clock. Every sleep lasts until the next tick, which skips the idle polls in between. */
export class TickClock implements Clock {
  skewMs = 0;
  private readonly sleepers = new Set<() => void>();

  constructor(private readonly world: DecadeWorld) {}

  now(): Date {
    return new Date(epochMs + this.world.nowMs + this.skewMs);
  }

  monotonicMs(): number {
    return this.world.nowMs;
  }

  sleep(_ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        this.sleepers.delete(wake);
        resolve();
      };
      this.sleepers.add(wake);
      if (signal?.aborted) wake();
      signal?.addEventListener('abort', wake);
    });
  }

  /** Resolves once every loop sleeps again. */
  async tick(): Promise<void> {
    for (const wake of this.sleepers) wake();
    await setImmediate();
  }
}
