/** The background loop that all of the agent's periodic work runs in. Iterations of one loop never overlap. */
import { type Clock, DirectoryUnavailableError } from '@etcd-agent/platform';

export interface LoopTask {
  /** Runs once, before the first iteration. */
  readonly prepare?: () => Promise<void>;
  /** Runs one iteration, and may return the delay before the next one. `wake` and `close` abort the signal. */
  readonly iterate: (signal: AbortSignal) => Promise<number> | Promise<void>;
  /** Returns the delay after an iteration that failed or returned no delay. */
  readonly delayMs: () => number;
  /** Handles the error of an iteration. Without it, an error is an unhandled rejection. */
  readonly onError?: (error: unknown) => void;
}

export class Loop {
  private interrupt = new AbortController();
  private running: Promise<void> = Promise.resolve();
  private closed = false;
  private iteratedMs = 0;

  get isClosed(): boolean {
    return this.closed;
  }

  /** The monotonic time at which the latest iteration started. */
  get heartbeatMs(): number {
    return this.iteratedMs;
  }

  /** Starts the first iteration synchronously, unless the task has a `prepare` step. */
  start(clock: Clock, task: LoopTask): void {
    this.iteratedMs = clock.monotonicMs();
    this.running = this.run(clock, task);
  }

  /** Starts the next iteration now, or as soon as the current one finishes. */
  wake(): void {
    this.interrupt.abort();
  }

  /** Stops the loop and waits for the current iteration. */
  close(): Promise<void> {
    this.closed = true;
    this.wake();
    return this.running;
  }

  private async run(clock: Clock, { prepare, iterate, delayMs, onError }: LoopTask): Promise<void> {
    if (prepare !== undefined) await prepare();
    while (!this.closed) {
      this.interrupt = new AbortController();
      this.iteratedMs = clock.monotonicMs();
      const { signal } = this.interrupt;
      const waitMs = await iterate(signal).catch((error: unknown) => {
        // The directory is reported once, as a condition, and not by each loop that polls it.
        if (error instanceof DirectoryUnavailableError) return;
        if (onError === undefined) throw error;
        onError(error);
      });
      await clock.sleep(typeof waitMs === 'number' ? waitMs : delayMs(), signal).catch(() => {});
    }
  }
}
