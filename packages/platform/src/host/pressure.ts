/**
 * Reads how long tasks wait for the CPU and for I/O. The agent polls these files. They involve no disk, and an
 * asynchronous read would take five thread pool calls.
 */
import { readdirSync, readFileSync } from 'node:fs';

/** `someAvg10` is the percentage of the last 10 s in which at least one task was stalled. */
export type ResourcePressure =
  { readonly kind: 'known'; readonly someAvg10: number } | { readonly kind: 'unknown' };

/** Returns `unknown` if the kernel is older than 4.20 or has PSI disabled. Never rejects. */
export async function readResourcePressure(resource: 'cpu' | 'io'): Promise<ResourcePressure> {
  return parsePressure(readOrEmpty(`/proc/pressure/${resource}`));
}

/** Extracts the 10-second average from a line such as `some avg10=1.53 avg60=… total=…`. */
export function parsePressure(text: string): ResourcePressure {
  const someAvg10 = /^some avg10=(\d+(?:\.\d+)?) /m.exec(text)?.[1];
  return someAvg10 === undefined ? { kind: 'unknown' } : { kind: 'known', someAvg10: Number(someAvg10) };
}

/**
 * Returns the total time that the threads of a process have been ready to run but had no CPU, or undefined if it is
 * unknown. Unlike the host's pressure, it concerns one process and includes the effect of a CPU quota.
 */
export async function cpuWaitMs(pid: number): Promise<number | undefined> {
  try {
    return readdirSync(`/proc/${pid}/task`).reduce(
      (sum, thread) => sum + waitMsIn(`/proc/${pid}/task/${thread}/schedstat`),
      0,
    );
  } catch {
    return undefined;
  }
}

/** The same for the main thread of this process, or 0 if it is unknown. */
export function ownCpuWaitMs(): number {
  return waitMsIn('/proc/self/schedstat');
}

function waitMsIn(schedstat: string): number {
  return (Number(readOrEmpty(schedstat).split(' ')[1]) || 0) / 1e6;
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
