/**
 * Selects the package manager and etcd packages for this host, defines their commands and diagnoses their failures. The
 * commands are hard-coded and never include input received over the network.
 */
import type { EtcdPackageChoice } from '@etcd-agent/protocol';

interface HostPackages {
  /** Contents of /etc/os-release. */
  readonly osRelease: string;
  /** The paths in `packageManagerPaths` that exist on this host. */
  readonly programs: readonly string[];
  /** Whether systemd is available to run commands outside the agent's unit. */
  readonly systemd: boolean;
}

/** Package manager executables to look for. */
export const packageManagerPaths = ['/usr/bin/apt-get', '/usr/bin/dnf', '/usr/bin/yum'] as const;

/**
 * etcd package names by package manager. apt needs two packages, because Debian ships the server and etcdctl
 * separately.
 */
const packagesOf = { apt: ['etcd-server', 'etcd-client'], dnf: ['etcd'], yum: ['etcd'] } as const;

export function packageChoice({ osRelease, programs, systemd }: HostPackages): EtcdPackageChoice {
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

function unavailable(why: string): EtcdPackageChoice {
  return { kind: 'unavailable', why };
}

/** A command that systemd runs for the agent. */
export interface PackageStep {
  /**
   * The name of the transient systemd unit. Each command has its own name so that a restarted agent can find a command
   * that is still running.
   */
  readonly name: string;
  readonly argv: readonly [string, ...string[]];
  readonly timeoutMs: number;
  /**
   * If true, installation continues when this command fails. For example, an unreachable mirror does not matter if the
   * package is already cached.
   */
  readonly mayFail: boolean;
}

export type PackageManager = 'apt' | 'dnf' | 'yum';

const minute = 60_000;
/**
 * Installation timeout. It is generous because mirrors and disks can be slow, and an interruption leaves the package
 * half installed.
 */
const installMs = 10 * minute;

const aptOptions = [
  '-q',
  '-y',
  // Keep existing configuration files.
  ...['-o', 'Dpkg::Options::=--force-confdef', '-o', 'Dpkg::Options::=--force-confold'],
  // Wait for the dpkg lock, because unattended-upgrades may be holding it.
  ...['-o', 'DPkg::Lock::Timeout=120', '-o', 'Acquire::Retries=1', '-o', 'Acquire::http::Timeout=20'],
] as const;

/** Configures all packages left unconfigured by a power failure. */
const aptConfigureAll: PackageStep = {
  name: 'etcd-agent-dpkg-configure',
  argv: ['/usr/bin/dpkg', '--force-confdef', '--force-confold', '--configure', '-a'],
  timeoutMs: 5 * minute,
  mayFail: true,
};

/**
 * Configures only the etcd packages. This command runs unattended at agent startup, so it must not touch other
 * packages.
 */
export const aptConfigureEtcd: PackageStep = {
  ...aptConfigureAll,
  name: 'etcd-agent-dpkg-configure-etcd',
  argv: ['/usr/bin/dpkg', '--force-confdef', '--force-confold', '--configure', 'etcd-server', 'etcd-client'],
};

const aptUpdate: PackageStep = {
  name: 'etcd-agent-apt-update',
  argv: ['/usr/bin/apt-get', ...aptOptions, 'update'],
  timeoutMs: 3 * minute,
  mayFail: true,
};

const installs: Readonly<Record<PackageManager, PackageStep>> = {
  apt: {
    name: 'etcd-agent-apt-install',
    argv: [
      '/usr/bin/apt-get',
      ...aptOptions,
      '--no-install-recommends',
      'install',
      'etcd-server',
      'etcd-client',
    ],
    timeoutMs: installMs,
    mayFail: false,
  },
  dnf: {
    name: 'etcd-agent-dnf-install',
    argv: ['/usr/bin/dnf', '-y', '-q', 'install', 'etcd'],
    timeoutMs: installMs,
    mayFail: false,
  },
  yum: {
    name: 'etcd-agent-yum-install',
    argv: ['/usr/bin/yum', '-y', '-q', 'install', 'etcd'],
    timeoutMs: installMs,
    mayFail: false,
  },
};

/** Returns the steps in execution order. `interrupted` means that the previous attempt to install etcd did not finish. */
export function packageSteps(manager: PackageManager, interrupted: boolean): PackageStep[] {
  if (manager !== 'apt') return [installs[manager]];
  return [...(interrupted ? [aptConfigureAll] : []), aptUpdate, installs.apt];
}

/** Suppresses prompts, because there is no terminal. */
export const packageEnvironment = { DEBIAN_FRONTEND: 'noninteractive' } as const;

/** Derives the likely cause and a suggested fix from the package manager's output. */
export function explainPackageFailure(tail: string): { readonly cause: string; readonly next: string } {
  const fromRelease = 'add etcd: { install: { from: release, version: VERSION } } to the topology';
  if (
    /Unable to locate package|no installation candidate|No match for argument|Unable to find a match|No package etcd available|Nothing to do/i.test(
      tail,
    )
  ) {
    return {
      cause: "this host's repositories have no etcd package (EL8 and later do not ship one)",
      next: `enable a repository that provides etcd, or ${fromRelease}`,
    };
  }
  if (/dpkg was interrupted/i.test(tail))
    return { cause: 'an earlier installation was interrupted', next: 'on that host: dpkg --configure -a' };
  if (/Could not get lock|waiting for .*lock|another copy is running/i.test(tail))
    return {
      cause: 'another package manager is running on that host',
      next: 'wait for it to finish, then run the same command again',
    };
  // Do not match "GPG key", because dnf also prints that phrase after a successful key import.
  if (
    /unauthenticated packages|Public key for .* is not installed|GPG check FAILED|do not have any GPG/i.test(
      tail,
    )
  )
    return {
      cause: 'the repository signing key is missing on that host',
      next: 'import the key on that host (rpm --import, or signed-by in the apt source), then run the same command again',
    };
  if (
    /not resolve|failure resolving|Could not connect|Network is unreachable|timed out|Failed to (fetch|download)|Cannot download|Curl error/i.test(
      tail,
    )
  )
    return {
      cause: 'that host cannot reach its repositories',
      next: `fix the host's network access, or ${fromRelease}`,
    };
  return {
    cause: 'the package manager failed',
    next: 'check the output above, and try running the package manager manually on that host',
  };
}
