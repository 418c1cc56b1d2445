/** Inspects this process's mounts to detect whether its systemd sandbox restricts access to a path. */
import { readFile, realpath } from 'node:fs/promises';
import { gatedCall } from '../files/gate/file-gate.js';
import { isWithinDirectory } from '../files/mounts.js';
import { nearestExistingPath } from '../files/path-status.js';

/** The systemd unit setting that must be disabled to make the path accessible. */
type SandboxSetting = 'ProtectHome' | 'ProtectSystem' | 'PrivateTmp';

export interface SandboxRestriction {
  readonly setting: SandboxSetting;
  /** The restricted mount point, such as `/home`. */
  readonly mountPoint: string;
}

/** Returns the systemd sandbox setting that restricts access to the path, or undefined if there is none. */
export async function sandboxRestrictionOn(path: string): Promise<SandboxRestriction | undefined> {
  const resolvedPath = await gatedCall(path, async () => realpath(await nearestExistingPath(path)));
  return findSandboxRestriction(await readFile('/proc/self/mountinfo', 'utf8'), resolvedPath);
}

/**
 * Like `sandboxRestrictionOn`, but does no I/O. Takes the contents of /proc/self/mountinfo and a path with symlinks
 * already resolved.
 */
export function findSandboxRestriction(mountInfo: string, path: string): SandboxRestriction | undefined {
  const mount = mountInfo
    .split('\n')
    .map((line) => {
      const [left = '', right = ''] = line.split(' - ');
      const [, , , root = '', mountPoint = '', options = ''] = left.split(' ');
      return {
        root,
        mountPoint,
        options: options.split(','),
        fileSystem: (right.split(' ')[2] ?? '').split(','),
      };
    })
    .filter(({ mountPoint }) => mountPoint !== '' && isWithinDirectory(path, mountPoint))
    .reduce<Mounted | undefined>(
      (best, each) => (best === undefined || each.mountPoint.length >= best.mountPoint.length ? each : best),
      undefined,
    );
  const setting = mount === undefined ? undefined : settingOf(mount);
  return mount === undefined || setting === undefined ? undefined : { setting, mountPoint: mount.mountPoint };
}

interface Mounted {
  readonly root: string;
  readonly mountPoint: string;
  readonly options: readonly string[];
  /** Superblock options, which apply to every mount of the file system. */
  readonly fileSystem: readonly string[];
}

function settingOf({ root, mountPoint, options, fileSystem }: Mounted): SandboxSetting | undefined {
  if (root.endsWith('/inaccessible/dir')) return 'ProtectHome';
  if (/\/systemd-private-[^/]+\/tmp$/.test(root)) return 'PrivateTmp';
  const isSystem = ['/usr', '/boot', '/efi'].some((resolvedPath) =>
    isWithinDirectory(mountPoint, resolvedPath),
  );
  return isSystem && options.includes('ro') && fileSystem.includes('rw') ? 'ProtectSystem' : undefined;
}
