/** Selects the package manager and etcd package names for this host. Performs no I/O. */
import type { PackageChoice } from '@etcd-agent/protocol';

export interface HostPackages {
  /** Contents of /etc/os-release. */
  readonly osRelease: string;
  /** The paths in `packagePrograms` that exist on this host. */
  readonly programs: readonly string[];
  /** Whether systemd is available to run commands outside the agent's unit. */
  readonly systemd: boolean;
}

/** Package manager executables to look for. */
export const packagePrograms = ['/usr/bin/apt-get', '/usr/bin/dnf', '/usr/bin/yum'] as const;

/**
 * etcd package names by package manager. apt needs two packages, because Debian ships the server and etcdctl
 * separately.
 */
const packagesOf = { apt: ['etcd-server', 'etcd-client'], dnf: ['etcd'], yum: ['etcd'] } as const;

export function packageChoice({ osRelease, programs, systemd }: HostPackages): PackageChoice {
  if (!systemd)
    return unavailable(
      'the agent needs systemd to run a package manager, but systemd is not in use on this host',
    );
  const family = [...valuesOf(osRelease, 'ID'), ...valuesOf(osRelease, 'ID_LIKE')];
  if (family.some((id) => id === 'debian' || id === 'ubuntu')) {
    return programs.includes('/usr/bin/apt-get')
      ? { kind: 'available', manager: 'apt', packages: [...packagesOf.apt] }
      : unavailable('this Debian-based host has no /usr/bin/apt-get');
  }
  if (family.some((id) => id === 'rhel' || id === 'fedora' || id === 'centos')) {
    if (programs.includes('/usr/bin/dnf'))
      return { kind: 'available', manager: 'dnf', packages: [...packagesOf.dnf] };
    if (programs.includes('/usr/bin/yum'))
      return { kind: 'available', manager: 'yum', packages: [...packagesOf.yum] };
    return unavailable('this host has neither /usr/bin/dnf nor /usr/bin/yum');
  }
  // Do not fall back to whichever package manager is installed. For example, dnf on a Debian host would install an
  // incompatible package.
  return unavailable(`package installation is not supported on ${family[0] ?? 'this system'}`);
}

/** Returns the space-separated values of an os-release(5) key. */
function valuesOf(osRelease: string, key: string): string[] {
  const value = new RegExp(`^${key}=["']?([^"'\\n]*)["']?\\s*$`, 'm').exec(osRelease)?.[1] ?? '';
  return value.toLowerCase().split(/\s+/).filter(Boolean);
}

function unavailable(why: string): PackageChoice {
  return { kind: 'unavailable', why };
}
