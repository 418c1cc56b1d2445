/**
 * Reads /proc/self/mountinfo to compute a stable ID for the file system that contains a given path. The agent uses the
 * ID to detect a replaced or unmounted file system.
 */
import { readdir, readFile, realpath } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { nearestExistingPath } from './path-status.js';

export interface Mount {
  readonly mountPoint: string;
  /**
   * Device number, such as `254:0`. The kernel assigns a synthetic number if the file system has no block device or
   * spans multiple devices.
   */
  readonly device: string;
  readonly fileSystemType: string;
  /** The mount source, such as `/dev/vda1`, `server:/export` or `tmpfs`. */
  readonly source: string;
}

export interface FileSystemInfo {
  /**
   * Identifies the file system by its mount point, type and block device UUID. If there is no UUID, the mount source is
   * used instead. The ID changes if the file system is replaced or unmounted, or if its source is renamed.
   */
  readonly id: string;
  readonly mountPoint: string;
}

const byUuid = '/dev/disk/by-uuid';

/** Returns the file system that contains `path`. If the path does not exist, uses its nearest existing ancestor. */
export async function fileSystemOf(path: string): Promise<FileSystemInfo> {
  const mounts = await readMounts();
  const resolvedPath = await realpath(await nearestExistingPath(path));
  const mount = mountAt(mounts, resolvedPath);
  if (mount === undefined) {
    throw new Error(`no mount found for ${resolvedPath} in /proc/self/mountinfo`);
  }
  const { mountPoint, fileSystemType } = mount;
  const name = (await deviceUuid(mount, byUuid)) ?? mount.source;
  return { id: `${mountPoint} ${fileSystemType} ${name}`, mountPoint };
}

/** Whether two IDs have the same mount point and type, and no UUIDs that tell their block devices apart. */
export function mayBeSameFileSystem(one: string, other: string): boolean {
  const withoutName = (id: string) => id.slice(0, id.lastIndexOf(' '));
  const hasDeviceName = (id: string) => / \/dev\/\S+$/.test(id);
  return one === other || (withoutName(one) === withoutName(other) && [one, other].some(hasDeviceName));
}

/** Returns the mount point that a `FileSystemInfo.id` begins with. */
export function mountPointIn(id: string): string {
  return id.split(' ').slice(0, -2).join(' ');
}

/** Returns all mounts visible to this process, in mount order. */
export async function readMounts(): Promise<readonly Mount[]> {
  return parseMountInfo(await readFile('/proc/self/mountinfo', 'utf8'));
}

/** Parses mountinfo (proc_pid_mountinfo(5)), skipping unrecognized lines. */
export function parseMountInfo(text: string): readonly Mount[] {
  return text.split('\n').flatMap((line) => {
    // A single hyphen terminates the variable-length list of optional fields.
    const left = line.split(' - ')[0];
    const right = line.split(' - ').slice(1).join(' - ');
    const [, , device, , mountPoint] = (left ?? '').split(' ');
    const [fileSystemType, source] = right.split(' ');
    return device && mountPoint && fileSystemType && source !== undefined
      ? [{ device, mountPoint: plain(mountPoint), fileSystemType, source: plain(source) }]
      : [];
  });
}

/**
 * Returns the mount that contains `path`. The caller must resolve symlinks first. The longest matching mount point
 * wins; if several mounts are stacked there, the topmost one is returned.
 */
export function mountAt(mounts: readonly Mount[], path: string): Mount | undefined {
  return mounts
    .filter(({ mountPoint }) => isWithinDirectory(path, mountPoint))
    .reduce<Mount | undefined>(
      (best, mount) =>
        best === undefined || mount.mountPoint.length >= best.mountPoint.length ? mount : best,
      undefined,
    );
}

/** Whether `path` is `directory` or lies below it. For example, `/a/b` is within `/a`, but `/ab` is not. */
export function isWithinDirectory(path: string, directory: string): boolean {
  return path === directory || path.startsWith(directory === '/' ? '/' : `${directory}/`);
}

/** Returns a mount point in fstab that contains `path` and lies below the mount that currently holds `path`. */
export function unmountedInFstab(fstab: string, path: string, mounted: string): string | undefined {
  const isWithin = (inner: string, outer: string) => `${inner}/`.startsWith(`${outer.replace(/\/$/, '')}/`);
  return fstab
    .split('\n')
    .flatMap((line) => /^\s*[^#\s]\S*\s+(\/\S*?)\/?\s/.exec(line)?.[1] ?? [])
    .find((point) => point !== mounted && isWithin(path, point) && isWithin(point, mounted));
}

/**
 * Finds the UUID of the mount's block device by scanning `directory` (normally /dev/disk/by-uuid). Returns undefined if
 * no symlink there points to the device.
 */
export async function deviceUuid(mount: Mount, directory: string): Promise<string | undefined> {
  const device = await devicePath(mount);
  const names = device === undefined ? [] : await readdir(directory).catch(() => []);
  for (const name of names.sort()) {
    if ((await realpath(join(directory, name)).catch(() => undefined)) === device) {
      return name;
    }
  }
  return undefined;
}

async function devicePath({ source, device }: Mount): Promise<string | undefined> {
  if (!source.startsWith('/')) {
    return undefined;
  }
  // The source path may not exist, as when the root file system is listed as /dev/root. In that case, look up the
  // device by number.
  return realpath(source).catch(() =>
    realpath(`/sys/dev/block/${device}`).then(
      (directory) => `/dev/${basename(directory)}`,
      () => undefined,
    ),
  );
}

/** Decodes the octal escapes for space, tab, newline and backslash. */
function plain(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 8)),
  );
}
