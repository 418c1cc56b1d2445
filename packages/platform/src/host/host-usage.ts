/** Measures CPU and disk usage for the metrics. Nothing here starts a program, and systeminformation loads on demand. */
import { realpath, statfs } from 'node:fs/promises';
import { gatedCall } from '../files/gate/file-gate.js';
import { type Mount, mountAt, readMounts } from '../files/mounts.js';
import { nearestExistingPath } from '../files/path-status.js';

const diskTypes = /^(ext[234]|xfs|btrfs|f2fs|vfat)$/;
/** File systems that the kernel answers for without a server, a daemon or an automount. */
const kernelTypes =
  /^(binfmt_misc|bpf|cgroup2?|configfs|debugfs|devpts|devtmpfs|efivarfs|fusectl|hugetlbfs|iso9660|mqueue|nsfs|overlay|proc|pstore|ramfs|rpc_pipefs|securityfs|selinuxfs|squashfs|sysfs|tmpfs|tracefs)$/;
/** Limits the CPU time of one fsSize call, for example on a host with many containers. */
const mountsMax = 100;

/**
 * `perCpu` is the highest of the 1, 5 and 15-minute load averages, divided by the number of CPUs. `busyRatio` covers the
 * time since the previous call, or since boot for the first call.
 */
export async function hostLoad(): Promise<{ perCpu: number; cpus: number; busyRatio: number }> {
  const { currentLoad } = await import('systeminformation/cpu-current-load');
  const { avgLoad, currentLoad: percent, cpus } = await currentLoad();
  return { perCpu: avgLoad, cpus: cpus.length, busyRatio: percent / 100 };
}

/** Returns the operations that all physical disks have completed since boot. Linux only. */
export async function diskOperations(): Promise<{ reads: number; writes: number }> {
  const { disksIO } = await import('systeminformation/linux/disks-io');
  const { rIO, wIO } = await disksIO();
  return { reads: rIO, writes: wIO };
}

/** Measures the file system that contains `path`. Falls back to statfs if fsSize is unsafe or omits the file system. */
export async function volumeSpace(path: string): Promise<{ sizeBytes: number; availableBytes: number }> {
  const existing = await gatedCall(path, async () => realpath(await nearestExistingPath(path)));
  const device = deviceForFsSize(await readMounts(), existing);
  if (device !== undefined) {
    const { fsSize } = await import('systeminformation/linux/fs-size');
    const found = (await fsSize([device])).find(({ fs }) => fs === device);
    if (found !== undefined) return { sizeBytes: found.size, availableBytes: found.available };
  }
  const { blocks, bavail, bsize } = await gatedCall(path, () => statfs(existing));
  return { sizeBytes: blocks * bsize, availableBytes: bavail * bsize };
}

/**
 * Returns the block device of `path` if systeminformation's fsSize is safe to call. That function visits every mount, so
 * a dead NFS server would occupy the I/O threads that repairs need, and it starts `df` or `zfs` for other types.
 */
export function deviceForFsSize(mounts: readonly Mount[], path: string): string | undefined {
  const isLocal = ({ fileSystemType: type, mountPoint }: Mount) =>
    diskTypes.test(type) || kernelTypes.test(type) || mountPoint === '/proc/sys/fs/binfmt_misc';
  const own = mountAt(mounts, path);
  const isOnDisk = own !== undefined && diskTypes.test(own.fileSystemType) && own.source.startsWith('/dev/');
  return isOnDisk && mounts.length <= mountsMax && mounts.every(isLocal) ? own.source : undefined;
}
