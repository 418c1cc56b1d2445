/**
 * The rule for the deadlines of etcd and its tools. They report nothing while they load, hash or copy a database, so a
 * process makes progress while it demands CPU time or reads from disk. A frozen or deadlocked one does neither.
 */
import { readFileSync } from 'node:fs';
import { findTaskInDiskWait } from '../process/disk-wait.js';
import { systemClock } from './clock.js';
import { cpuWaitMs } from './pressure.js';

export interface ProcessActivity {
  /** The time that its threads have run or waited for a CPU. */
  readonly cpuMs: number;
  readonly majorFaults: number;
}

const tickMs = 10;
/** An idle etcd that answers health checks stays well below this share of one core. */
const busyShareMin = 0.2;
const sampleMsMin = 1_000;

/** Returns undefined if the process has exited or /proc hides it. */
export async function processActivity(pid: number): Promise<ProcessActivity | undefined> {
  const usage = processUsage(pid);
  return usage && { ...usage, cpuMs: usage.cpuMs + ((await cpuWaitMs(pid)) ?? 0) };
}

/** Like `processActivity`, but without the waits for a CPU. It reads one file, which needs no privilege. */
export function processUsage(pid: number): ProcessActivity | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // The slice starts at field 3 of proc_pid_stat(5).
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const field = (number: number): number => Number(fields[number - 3]);
    return { cpuMs: (field(14) + field(15)) * tickMs, majorFaults: field(12) };
  } catch {
    return undefined;
  }
}

/** Compares the successive samples of one process. */
export class ActivityTracker {
  /** When the process was last seen working, on the clock of the samples. */
  progressMs = Number.NEGATIVE_INFINITY;
  private previous: (ProcessActivity & { readonly atMs: number }) | undefined;

  add(activity: ProcessActivity, atMs: number): void {
    const { previous } = this;
    if (previous !== undefined) {
      if (atMs - previous.atMs < sampleMsMin) return;
      const isComputing = activity.cpuMs - previous.cpuMs >= busyShareMin * (atMs - previous.atMs);
      if (isComputing || activity.majorFaults > previous.majorFaults) this.progressMs = atMs;
    }
    this.previous = { ...activity, atMs };
  }
}

/** Watches a temporary program. `runTemporary` supplies the PID. */
export class StallWatchdog {
  findPid: () => Promise<number | undefined> = async () => undefined;

  constructor(readonly stallMs: number = 120_000) {}

  /** Runs `work`, and calls `onStall` if the program makes no progress for `stallMs` meanwhile. */
  async during<T>(work: Promise<T>, onStall: () => void): Promise<T> {
    const finished = new AbortController();
    this.waitForStall(finished.signal).then(onStall, () => {});
    return work.finally(() => finished.abort());
  }

  private async waitForStall(signal: AbortSignal): Promise<void> {
    const tracker = new ActivityTracker();
    let pid: number | undefined;
    tracker.progressMs = performance.now();
    while (performance.now() - tracker.progressMs < this.stallMs) {
      await systemClock.sleep(sampleMsMin + tickMs, signal);
      pid ??= await this.findPid();
      const activity = pid === undefined ? undefined : await processActivity(pid);
      // The sync of a large file shows only as a wait. An unobservable program is left to its timeout.
      if (activity === undefined || findTaskInDiskWait(pid) !== undefined)
        tracker.progressMs = performance.now();
      else tracker.add(activity, performance.now());
    }
    signal.throwIfAborted();
  }
}
