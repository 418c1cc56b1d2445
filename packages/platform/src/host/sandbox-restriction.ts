/** Inspects this process's mounts to detect whether its systemd sandbox restricts access to a path. */
import { readFile, realpath } from 'node:fs/promises';
import { gatedCall } from '../files/gate/file-gate.js';
import { isWithinDirectory } from '../files/mounts.js';
import { nearestExistingPath } from '../files/path-status.js';

/** The systemd unit setting that must be disabled to make the path accessible. */
type SandboxSetting = 'ProtectHome' | 'ProtectSystem' | 'PrivateTmp' | 'TemporaryFileSystem';

export interface SandboxRestriction {
  readonly setting: SandboxSetting;
  /** The restricted mount point, such as `/home`. */
  readonly mountPoint: string;
}

/** Returns the systemd sandbox setting that restricts access to the path, or undefined if there is none. */
export async function sandboxRestrictionOn(path: string): Promise<SandboxRestriction | undefined> {
  const resolvedPath = await gatedCall(path, async () => realpath(await nearestExistingPath(path)));
  const own = await readFile('/proc/self/mountinfo', 'utf8');
  const host = await readFile('/proc/1/mountinfo', 'utf8').catch(() => own);
  return findSandboxRestriction(own, host, resolvedPath);
}

/**
 * Like `sandboxRestrictionOn`, but does no I/O. Takes the mountinfo files of this process and of PID 1, and a path with
 * symlinks already resolved.
 */
export function findSandboxRestriction(
  mountInfo: string,
  hostMountInfo: string,
  path: string,
): SandboxRestriction | undefined {
  const mount = parseMounts(mountInfo)
    .filter(({ mountPoint }) => isWithinDirectory(path, mountPoint))
    .reduce<Mounted | undefined>(
      (best, each) => (best === undefined || each.mountPoint.length >= best.mountPoint.length ? each : best),
      undefined,
    );
  if (mount === undefined) return undefined;
  const setting = settingOf(mount, parseMounts(hostMountInfo));
  return setting && { setting, mountPoint: mount.mountPoint };
}

interface Mounted {
  readonly device: string;
  readonly root: string;
  readonly mountPoint: string;
  readonly options: readonly string[];
  /** Superblock options, which apply to every mount of the file system. */
  readonly fileSystem: readonly string[];
}

function parseMounts(mountInfo: string): Mounted[] {
  return mountInfo
    .split('\n')
    .map((line) => {
      const [left = '', right = ''] = line.split(' - ');
      const [, , device = '', root = '', mountPoint = '', options = ''] = left.split(' ');
      return {
        device,
        root,
        mountPoint,
        options: options.split(','),
        fileSystem: (right.split(' ')[2] ?? '').split(','),
      };
    })
    .filter(({ mountPoint }) => mountPoint !== '');
}

function settingOf(
  { device, root, mountPoint, options, fileSystem }: Mounted,
  hostMounts: readonly Mounted[],
): SandboxSetting | undefined {
  if (root.endsWith('/inaccessible/dir')) return 'ProtectHome';
  if (/\/systemd-private-[^/]+\/tmp$/.test(root)) return 'PrivateTmp';
  const isTemporary = ['/tmp', '/var/tmp'].includes(mountPoint);
  if (isTemporary && !hostMounts.some((each) => each.device === device)) return 'TemporaryFileSystem';
  const isSystem = ['/usr', '/boot', '/efi'].some((resolvedPath) =>
    isWithinDirectory(mountPoint, resolvedPath),
  );
  return isSystem && options.includes('ro') && fileSystem.includes('rw') ? 'ProtectSystem' : undefined;
}
