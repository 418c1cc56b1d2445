/** Measures the memory of an agent and its child processes, except for etcd, etcdctl and etcdutl. */
import { readFileSync, readlinkSync } from 'node:fs';

const sampleMs = 20;

export interface MemoryPeaks {
  /** The largest sampled sum of resident memory. */
  readonly totalMB: number;
  /** The kernel's high-water marks. They are exact, but the processes can reach them at different times. */
  readonly agentMB: number;
  readonly childMB: number;
}

export async function peakMemoryDuring(agentPid: number, work: () => Promise<unknown>): Promise<MemoryPeaks> {
  let totalMB = 0;
  let childMB = 0;
  const sampler = setInterval(() => {
    const children = descendantsOf(agentPid);
    const sum = [agentPid, ...children].reduce((total, pid) => total + megabytesOf(pid, 'VmRSS'), 0);
    totalMB = Math.max(totalMB, sum);
    childMB = Math.max(childMB, ...children.map((pid) => megabytesOf(pid, 'VmHWM')));
  }, sampleMs);
  await work().finally(() => clearInterval(sampler));
  return { totalMB, agentMB: megabytesOf(agentPid, 'VmHWM'), childMB };
}

function descendantsOf(parent: number): number[] {
  const children = proc(`${parent}/task/${parent}/children`).split(' ').filter(Boolean).map(Number);
  return (
    children
      // Between fork and exec, a child reports the memory of its parent.
      .filter((pid) => proc(`${pid}/cmdline`) !== proc(`${parent}/cmdline`))
      .filter((pid) => !/\/etcd(ctl|utl)?$/.test(proc(`${pid}/exe`, readlinkSync)))
      .flatMap((pid) => [pid, ...descendantsOf(pid)])
  );
}

function megabytesOf(pid: number, field: 'VmRSS' | 'VmHWM'): number {
  const kibibytes = new RegExp(`^${field}:\\s+(\\d+)`, 'm').exec(proc(`${pid}/status`))?.[1] ?? 0;
  return (Number(kibibytes) * 1024) / 1e6;
}

function proc(path: string, read: (path: string, encoding: 'utf8') => string = readFileSync): string {
  try {
    return read(`/proc/${path}`, 'utf8');
  } catch {
    // The process has exited.
    return '';
  }
}
