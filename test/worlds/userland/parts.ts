/** The cached directories from which the tests assemble a chroot. Each is installed completely or not at all. */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { repoRoot } from '../../support/programs.js';

const home = join(repoRoot, '.cache', 'userland');
const installMsMax = 300_000;

/** conda-forge repackages the glibc of AlmaLinux 8 and 9 as `sysroot_linux-64`. */
export const elReleases = [
  { release: 8, glibc: '2.28', libraries: join(home, 'glibc-2.28') },
  { release: 9, glibc: '2.34', libraries: join(home, 'glibc-2.34') },
] as const;

export const busybox = join(home, 'busybox');
/** qemu-user, and Debian 12's arm64 libraries and etcd 3.4. */
export const arm64 = { qemu: join(home, 'qemu-aarch64'), files: join(home, 'arm64') };

/** Installs each EL release's glibc, with the C++ runtime of GCC 8, which is EL 8's compiler. */
export async function installElLibraries(): Promise<void> {
  for (const { glibc, libraries } of elReleases) {
    await install(libraries, (scratch) => {
      const prefix = join(scratch, 'prefix');
      const packages = [`sysroot_linux-64=${glibc}`, 'libstdcxx-ng=8', 'libgcc-ng=8'];
      const source = ['--override-channels', '-c', 'conda-forge', ...packages];
      execFileSync(
        'micromamba',
        ['create', '-y', '--no-deps', '-r', join(scratch, 'root'), '-p', prefix, ...source],
        {
          stdio: 'pipe',
          timeout: installMsMax,
        },
      );
      const lib64 = join(prefix, 'x86_64-conda-linux-gnu', 'sysroot', 'lib64');
      const cxx = ['libstdc++.so.6', 'libgcc_s.so.1'].map((name) => join(prefix, 'lib', name));
      execFileSync('cp', ['--dereference', ...cxx, lib64]);
      return lib64;
    });
  }
  await installBusybox();
}

export async function installArm64(): Promise<void> {
  await installBusybox();
  // Debian 12's qemu-user is dynamically linked, so it cannot run in the chroot.
  await installFromDebian(arm64.qemu, {
    suite: 'trixie',
    packages: ['qemu-user'],
    path: 'usr/bin/qemu-aarch64',
  });
  const packages = ['libc6', 'libstdc++6', 'libgcc-s1', 'etcd-server'].map((name) => `${name}:arm64`);
  await installFromDebian(arm64.files, { suite: 'bookworm', packages, path: '.', architecture: 'arm64' });
}

function installBusybox(): Promise<void> {
  return installFromDebian(busybox, {
    suite: 'trixie',
    packages: ['busybox-static'],
    path: 'usr/bin/busybox',
  });
}

interface DebianPart {
  readonly suite: string;
  readonly packages: readonly string[];
  /** The file or directory to keep from the unpacked packages. */
  readonly path: string;
  readonly architecture?: string;
}

interface DebianPackages {
  unpack(suite: string, packages: readonly string[]): Promise<string>;
  close(): void;
}

function installFromDebian(
  target: string,
  { suite, packages, path, architecture }: DebianPart,
): Promise<void> {
  return install(target, async (scratch) => {
    const { ownArchive } = await import(join(repoRoot, 'scripts/setup/debian-mirror.mjs'));
    const { openPackages } = await import(join(repoRoot, 'scripts/setup/debian-packages.mjs'));
    const own: { uri: string } | undefined = ownArchive();
    const mirror = process.env.ETCD_AGENT_DEBIAN_MIRROR ?? own?.uri;
    if (mirror === undefined) throw new Error('this machine has no Debian mirror');
    const uri = architecture === undefined ? mirror : `[arch=${architecture}] ${mirror}`;
    const debian: DebianPackages = await openPackages([
      { keyrings: [], ...own, uri, suite, components: ['main'] },
    ]);
    try {
      const part = join(scratch, 'part');
      cpSync(join(await debian.unpack(suite, packages), path), part, {
        recursive: true,
        verbatimSymlinks: true,
      });
      return part;
    } finally {
      debian.close();
    }
  });
}

/** `build` creates the part inside a scratch directory and returns its path. */
async function install(target: string, build: (scratch: string) => string | Promise<string>): Promise<void> {
  if (existsSync(target)) return;
  process.stderr.write(`… installing ${target}\n`);
  mkdirSync(home, { recursive: true });
  const scratch = mkdtempSync(`${target}.`);
  try {
    renameSync(await build(scratch), target);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
