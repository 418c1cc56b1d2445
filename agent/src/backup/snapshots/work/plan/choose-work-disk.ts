/** Chooses the directory for received files, test restores, replays and salvages. Performs no I/O. */
import { formatBytes } from '@etcd-agent/protocol';

export interface WorkRequest {
  /** The disk space without which the work cannot succeed. */
  readonly bytes: number;
  /** Further disk space that the work may need. */
  readonly extraBytes?: number;
  /** Set for the tests that follow a scheduled snapshot. */
  readonly isRoutine?: boolean;
}

export interface WorkDisk {
  /** `backupDisk` is a snapshot directory on a local disk, and `share` is any other. */
  readonly kind: 'backupDisk' | 'state' | 'data' | 'share';
  readonly directory: string;
  readonly freeBytes: number;
  /** The part of the free space that belongs to etcd and the host. */
  readonly reserveBytes: number;
}

const preference: readonly WorkDisk['kind'][] = ['backupDisk', 'state', 'data', 'share'];

/** Returns undefined if no disk has enough space. */
export function chooseWorkDisk<Disk extends WorkDisk>(
  disks: readonly Disk[],
  request: WorkRequest,
): Disk | undefined {
  const backupDisk = disks.find(({ kind }) => kind === 'backupDisk');
  // The operator may have set that disk aside to keep this load away from etcd.
  if (request.isRoutine && backupDisk !== undefined) return backupDisk;
  const ranked = disks.toSorted((a, b) => preference.indexOf(a.kind) - preference.indexOf(b.kind));
  const ample = ranked.find((disk) => isAmple(disk, request));
  if (ample !== undefined) return ample;
  const spareBytes = (disk: Disk): number => disk.freeBytes - requiredBytes(disk, request);
  return ranked.filter((disk) => spareBytes(disk) >= 0).sort((a, b) => spareBytes(b) - spareBytes(a))[0];
}

export function isAmple(
  { freeBytes, reserveBytes }: WorkDisk,
  { bytes, extraBytes = 0 }: WorkRequest,
): boolean {
  return freeBytes >= bytes + extraBytes + reserveBytes;
}

export function describeShortage(disk: WorkDisk, request: WorkRequest): string {
  return `${disk.directory} has ${formatBytes(disk.freeBytes)} free, but needs ${formatBytes(requiredBytes(disk, request))}`;
}

/** The largest request that the disk would accept. */
export function usableBytes(disk: WorkDisk): number {
  return Math.max(0, disk.freeBytes - requiredBytes(disk, { bytes: 0 }));
}

/** In the snapshot directory, the disk budget maintains the reserve, and lends it to one task at a time. */
function requiredBytes({ kind, reserveBytes }: WorkDisk, { bytes }: WorkRequest): number {
  return kind === 'state' || kind === 'data' ? bytes + reserveBytes : bytes;
}
