/** Distinguishes a file system without inodes from one without space. Both fail with ENOSPC. */
import { freeInodesMin } from '@etcd-agent/etcd';
import type { Files } from '@etcd-agent/platform';

/** XFS and ZFS derive their free inodes from the free space, so below this size the space is the cause. */
const freeBytesMin = 1024 ** 2;

export async function explainInodeShortage(
  files: Pick<Files, 'freeBytes' | 'freeInodes'>,
  path: string,
): Promise<{ readonly why: string; readonly next: string } | undefined> {
  const freeInodes = await files.freeInodes(path);
  if (freeInodes === undefined || freeInodes >= freeInodesMin) return undefined;
  if ((await files.freeBytes(path)) < freeBytesMin) return undefined;
  return {
    why: `the file system of ${path} has ${freeInodes} free inodes, but at least ${freeInodesMin} are needed`,
    next: 'df -i   # on that host; delete unneeded files, however small, but no etcd data',
  };
}
