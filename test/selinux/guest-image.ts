/** Builds and caches the disk image of the SELinux guest: the host tests' Debian root plus a kernel and the policy. */
import { createHash } from 'node:crypto';
import { copyFileSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mustRun } from '../hosts/lab/commands.js';
import { checkoutDir } from '../hosts/lab/paths.js';
import { rootFileSystem } from '../hosts/lab/root-file-system.js';

export interface GuestImage {
  readonly disk: string;
  readonly kernel: string;
  readonly initrd: string;
  /** The private SSH key of the guest's root account. */
  readonly sshKey: string;
}

/** The address that qemu's user network forwards to. */
export const guestAddress = '10.0.2.15';

const packages = [
  ...['linux-image-cloud-amd64', 'udev', 'selinux-policy-default', 'policycoreutils'],
  ...['policycoreutils-python-utils', 'firewalld', 'nftables', 'netbase', 'fapolicyd'],
];
const longTimeout = { timeoutMs: 1_800_000 };

export async function guestImage(): Promise<GuestImage> {
  const base = await rootFileSystem('bookworm');
  const key = createHash('sha256').update(JSON.stringify(packages)).digest('hex').slice(0, 12);
  const directory = join(checkoutDir, '.cache', 'selinux', key);
  if (!existsSync(directory)) {
    const partial = `${directory}.partial`;
    rmSync(partial, { recursive: true, force: true });
    mkdirSync(partial, { recursive: true });
    await build(base, partial);
    renameSync(partial, directory);
  }
  return filesIn(directory);
}

function filesIn(directory: string): GuestImage {
  const path = (name: string): string => join(directory, name);
  return { disk: path('disk.img'), kernel: path('vmlinuz'), initrd: path('initrd.img'), sshKey: path('key') };
}

async function build(base: string, directory: string): Promise<void> {
  const image = filesIn(directory);
  const root = join(directory, 'root');
  await mustRun('cp', ['-a', base, root], longTimeout);
  await installPackages(root);
  await configure(root, image.sshKey);

  const boot = (prefix: string): string =>
    join(root, 'boot', readdirSync(join(root, 'boot')).find((name) => name.startsWith(prefix))!);
  copyFileSync(boot('vmlinuz-'), image.kernel);
  copyFileSync(boot('initrd.img-'), image.initrd);
  const contexts = '/etc/selinux/default/contexts/files/file_contexts';
  // setfiles needs /proc. The private mount disappears when the command exits.
  const inRoot = ['--mount', `--root=${root}`, '--mount-proc'];
  await mustRun('unshare', [...inRoot, 'setfiles', '-m', '-F', '-e', '/proc', contexts, '/'], longTimeout);
  await mustRun('mke2fs', ['-q', '-t', 'ext4', '-d', root, image.disk, '8G'], longTimeout);
  rmSync(root, { recursive: true });
}

async function installPackages(root: string): Promise<void> {
  // Package scripts must not start services on the build machine.
  const policy = join(root, 'usr/sbin/policy-rc.d');
  writeFileSync(policy, '#!/bin/sh\nexit 101\n', { mode: 0o755 });
  const apt = [`-oDir=${root}`, `-oDPkg::Chroot-Directory=${root}`, '-oAPT::Sandbox::User=root', '-q'];
  const install = ['install', '-y', '--no-install-recommends', '-oDPkg::Options::=--force-unsafe-io'];
  await mustRun('apt-get', [...apt, 'update'], longTimeout);
  await mustRun('apt-get', [...apt, ...install, ...packages], longTimeout);
  // Like an EL host, the guest has no etcd package.
  await mustRun('chroot', [root, 'dpkg', '--purge', 'etcd-server'], longTimeout);
  rmSync(policy);
  for (const path of ['var/cache/apt', 'var/lib/apt/lists', 'var/lib/etcd']) {
    rmSync(join(root, path), { recursive: true, force: true });
  }
}

async function configure(root: string, sshKey: string): Promise<void> {
  await mustRun('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', sshKey]);
  mkdirSync(join(root, 'root/.ssh'), { recursive: true, mode: 0o700 });
  copyFileSync(`${sshKey}.pub`, join(root, 'root/.ssh/authorized_keys'));
  writeFileSync(
    join(root, 'etc/systemd/network/guest.network'),
    `[Match]\nName=e*\n\n[Network]\nAddress=${guestAddress}/24\n`,
  );
  writeFileSync(join(root, 'etc/hostname'), 'guest\n');
  writeFileSync(join(root, 'etc/hosts'), '127.0.0.1 localhost guest\n');
  await mustRun('systemctl', [`--root=${root}`, 'enable', 'ssh.service', 'systemd-networkd.service']);
  await mustRun('systemctl', [`--root=${root}`, 'disable', 'firewalld.service', 'fapolicyd.service']);
  // The build machine labels the files, so the guest must not relabel and reboot.
  rmSync(join(root, '.autorelabel'), { force: true });
}
