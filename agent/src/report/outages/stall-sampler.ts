/** Notices the two stalls that can also stop the polls: a paused host and a blocked disk. It reads only /proc. */

import { blockedThreads, processUsage } from '@etcd-agent/platform';
import type { Interval, OwnOutages } from './plan/own-outages.js';

export const stallSampleMs = 1_000;
const lateMsMin = 2_000;
/** The resolution of the kernel's CPU time. */
const cpuStepMs = 10;
/** Just over the interval of an idle healing loop. A member that has served since then is not examined. */
const unconfirmedMs = 7_000;

export class StallSampler {
  private last: { readonly atMs: number; readonly idleMs: number; readonly cpuMs: number } | undefined;
  /** etcd's CPU time in each of the last few intervals. */
  private rates: readonly number[] = [];
  /** When each of the current waits was first observed. */
  private waits: ReadonlyMap<string, number> = new Map();

  /** Returns a finished report, if there is one. */
  sample(outages: OwnOutages, pid: number, atMs: number): Interval | undefined {
    const isSuspect = outages.current() !== undefined || atMs - (outages.servedMs ?? atMs) > unconfirmedMs;
    const threads = isSuspect ? blockedThreads(pid) : [];
    this.waits = new Map(threads.map(({ waitId }) => [waitId, this.waits.get(waitId) ?? atMs]));
    const blockedSinceMs = Math.min(...this.waits.values());
    if (blockedSinceMs < atMs) outages.noteBlocked(blockedSinceMs, atMs);

    const { last, rates } = this;
    this.last = {
      atMs,
      idleMs: performance.nodeTiming.idleTime,
      cpuMs: processUsage(pid)?.cpuMs ?? Number.NaN,
    };
    if (last === undefined) return undefined;
    const cpuMs = this.last.cpuMs - last.cpuMs;
    this.rates = [...rates.slice(-4), cpuMs];
    // Time outside the event loop's wait is the agent's own delay, such as a log write to a stalled disk.
    if (this.last.idleMs - last.idleMs < stallSampleMs + lateMsMin) return undefined;
    const hasEtcdPaused = cpuMs >= 0 && cpuMs <= 3 * Math.max(cpuStepMs, ...rates);
    return outages.notePause(
      { servedMs: last.atMs, downMs: last.atMs + stallSampleMs, stillDownMs: atMs },
      !hasEtcdPaused,
    );
  }
}
