import { setImmediate } from 'node:timers/promises';
import type { Clock } from '@etcd-agent/platform';

const epochMs = Date.UTC(2026, 0, 1);

/** Jumps to the end of the next sleep whenever no tracked I/O is pending, so the machine's load cannot affect a duration. */
export class VirtualClock implements Clock {
  private nowMs = 0;
  private pending = 0;
  private readonly sleepers = new Map<() => void, number>();

  now(): Date {
    return new Date(epochMs + this.nowMs);
  }

  monotonicMs(): number {
    return this.nowMs;
  }

  async sleep(ms: number, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        this.sleepers.delete(wake);
        signal?.removeEventListener('abort', wake);
        resolve();
      };
      this.sleepers.set(wake, this.nowMs + ms);
      signal?.addEventListener('abort', wake);
    });
    signal?.throwIfAborted();
  }

  /** Returns a port whose asynchronous methods take no time on this clock. */
  track<T extends object>(port: T): T {
    const methods = Object.entries(port).map(([name, method]) => [
      name,
      async (...args: unknown[]) => {
        this.pending += 1;
        try {
          return await method(...args);
        } finally {
          this.pending -= 1;
        }
      },
    ]);
    return Object.fromEntries(methods);
  }

  async run(stop: AbortSignal): Promise<void> {
    while (!stop.aborted) {
      await setImmediate();
      if (this.pending > 0 || this.sleepers.size === 0) continue;
      this.nowMs = Math.min(...this.sleepers.values());
      for (const [wake, dueMs] of this.sleepers) if (dueMs === this.nowMs) wake();
    }
  }
}
