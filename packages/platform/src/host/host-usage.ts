/** Measures CPU and disk usage for the metrics. Nothing here starts a program, and systeminformation loads on demand. */
import { statfs } from 'node:fs/promises';
import { loadavg } from 'node:os';
import { nearestExisting } from '../files/nearest-existing.js';

/** `busyRatio` covers the time since the previous call, or since boot for the first call. */
export async function hostLoad(): Promise<{ load1: number; cpus: number; busyRatio: number }> {
  const { currentLoad } = await import('systeminformation/cpu-current-load');
  const { currentLoad: percent, cpus } = await currentLoad();
  return { load1: loadavg()[0]!, cpus: cpus.length, busyRatio: percent / 100 };
}

/** Returns the operations that all physical disks have completed since boot. Linux only. */
export async function diskOperations(): Promise<{ reads: number; writes: number }> {
  const { disksIO } = await import('systeminformation/linux/disks-io');
  const { rIO, wIO } = await disksIO();
  return { reads: rIO, writes: wIO };
}

/**
 * Measures the file system that contains `path`. systeminformation's fsSize is unsuitable, because it visits every
 * mount, so an unrelated NFS server could block it.
 */
export async function volumeSpace(path: string): Promise<{ sizeBytes: number; availableBytes: number }> {
  const { blocks, bavail, bsize } = await statfs(await nearestExisting(path));
  return { sizeBytes: blocks * bsize, availableBytes: bavail * bsize };
}
