/**
 * Simulated time: an event queue ordered by time, then by creation. Between two events, production code runs until it
 * blocks, which makes every run deterministic.
 */
import type { Clock } from '@etcd-agent/platform';

/** A waiting process. It runs each callback when it is able to, or never. */
export interface WaitingProcess {
  deliver(resume: () => void): void;
}

/** The wall-clock time at the start of every run. */
export const epochMs = Date.UTC(2026, 0, 5, 8, 0, 0);

interface Event {
  readonly at: number;
  readonly sequence: number;
  fire: (() => void) | undefined;
  /** Its effects may resume production code. */
  readonly loud: boolean;
}

/** Cancels an event. Has no effect once the event has fired. */
export type CancelTimer = () => void;

export class SimClock {
  readonly #queue = new EventQueue();
  #nowMs = 0;
  #sequence = 0;

  /** Milliseconds since the run began. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /** Fires at `ms`, or next if that time has passed. */
  at(ms: number, fire: () => void): CancelTimer {
    return this.#push(ms, fire, true);
  }

  after(ms: number, fire: () => void): CancelTimer {
    return this.#push(this.#nowMs + ms, fire, true);
  }

  /**
   * Like {@link after}, for events internal to a model. `fire` must not resume production code, either by settling a
   * promise that it awaits or by calling it. The clock can then skip draining microtasks, which keeps runs fast. If
   * such an event has an external effect, it must schedule that effect with {@link at}.
   */
  quietlyAfter(ms: number, fire: () => void): CancelTimer {
    return this.#push(this.#nowMs + ms, fire, false);
  }

  /** Runs all events up to `ms` and advances the clock to `ms`. Rejects if an event throws. */
  async runUntil(ms: number): Promise<void> {
    await settled();
    for (;;) {
      const next = this.#take(ms);
      if (next === undefined) break;
      if (next.loud) await settled();
    }
    this.#nowMs = Math.max(this.#nowMs, ms);
  }

  /** Runs events until `done()` is true or `endMs` is reached. Returns `done()`. */
  async runUntilDone(done: () => boolean, endMs: number): Promise<boolean> {
    await settled();
    while (!done()) {
      const next = this.#take(endMs);
      if (next === undefined) break;
      if (next.loud) await settled();
    }
    return done();
  }

  /** Returns a host's clock as one process sees it. `skewMs` is the wall-clock offset. */
  forProcess(process: WaitingProcess, skewMs = 0): Clock {
    return {
      now: () => new Date(epochMs + this.#nowMs + skewMs),
      monotonicMs: () => this.#nowMs,
      sleep: (ms, signal) =>
        new Promise((resolve, reject) => {
          if (signal?.aborted === true) {
            reject(signal.reason);
            return;
          }
          const onAbort = () => {
            cancel();
            process.deliver(() => reject(signal?.reason));
          };
          const cancel = this.after(Math.max(ms, 0), () => {
            signal?.removeEventListener('abort', onAbort);
            process.deliver(resolve);
          });
          signal?.addEventListener('abort', onAbort, { once: true });
        }),
    };
  }

  /** Fires the next event that is due by `endMs`. */
  #take(endMs: number): Event | undefined {
    for (let next = this.#queue.first(); next !== undefined && next.at <= endMs; next = this.#queue.first()) {
      this.#queue.removeFirst();
      const { fire } = next;
      if (fire === undefined) continue;
      next.fire = undefined;
      this.#nowMs = Math.max(this.#nowMs, next.at);
      fire();
      return next;
    }
    return undefined;
  }

  #push(at: number, fire: () => void, loud: boolean): CancelTimer {
    if (!Number.isFinite(at)) throw new RangeError(`not a time: ${at}`);
    const event: Event = { at, sequence: this.#sequence++, fire, loud };
    this.#queue.add(event);
    return () => {
      event.fire = undefined;
    };
  }
}

/** All microtasks have run by the next turn of the event loop. */
function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** A binary heap. */
class EventQueue {
  readonly #events: Event[] = [];

  first(): Event | undefined {
    return this.#events[0];
  }

  add(event: Event): void {
    const events = this.#events;
    let at = events.length;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (before(events[parent]!, event)) break;
      events[at] = events[parent]!;
      at = parent;
    }
    events[at] = event;
  }

  removeFirst(): void {
    const events = this.#events;
    const last = events.pop();
    if (last === undefined || events.length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= events.length) break;
      if (child + 1 < events.length && before(events[child + 1]!, events[child]!)) child += 1;
      if (before(last, events[child]!)) break;
      events[at] = events[child]!;
      at = child;
    }
    events[at] = last;
  }
}

function before(a: Event, b: Event): boolean {
  return a.at < b.at || (a.at === b.at && a.sequence < b.sequence);
}
