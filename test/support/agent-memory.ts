/** Measures the memory of an agent and its child processes, except for etcd, etcdctl and etcdutl. */
import { readFileSync, readlinkSync } from 'node:fs';

const sampleMs = 20;

/** Returns the largest sum, in MB, of the peak resident memory of processes that ran at the same time during `work`. */
export async function peakMemoryDuring(agentPid: number, work: () => Promise<unknown>): Promise<number> {
  let peakKiB = 0;
  const sample = () => {
    const sum = [agentPid, ...descendantsOf(agentPid)].reduce((total, pid) => total + peakKiBOf(pid), 0);
    peakKiB = Math.max(peakKiB, sum);
  };
  const sampler = setInterval(sample, sampleMs);
  await work().finally(() => clearInterval(sampler));
  sample();
  return (peakKiB * 1024) / 1e6;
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

function peakKiBOf(pid: number): number {
  return Number(/^VmHWM:\s+(\d+)/m.exec(proc(`${pid}/status`))?.[1] ?? 0);
}

function proc(path: string, read: (path: string, encoding: 'utf8') => string = readFileSync): string {
  try {
    return read(`/proc/${path}`, 'utf8');
  } catch {
    // The process has exited.
    return '';
  }
}
