/** Reads a process's resource usage from /proc. */
import { readdirSync, readFileSync } from 'node:fs';

/** Returns the CPU time of all running threads. /proc/PID/stat counts in 10 ms ticks, which is too coarse here. */
export function cpuMs(pid: number): number {
  return readdirSync(`/proc/${pid}/task`)
    .map((thread) => Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10))
    .reduce((sum, ns) => sum + ns / 1e6, 0);
}

/** `privateMB` excludes the pages of the Node.js binary, which the kernel can share and reclaim. */
export function processMemory(pid: number): { readonly rssMB: number; readonly privateMB: number } {
  const text = readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8');
  const megabytes = (name: string) =>
    (Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(text)![1]) * 1024) / 1e6;
  return { rssMB: megabytes('Rss'), privateMB: megabytes('Anonymous') };
}
