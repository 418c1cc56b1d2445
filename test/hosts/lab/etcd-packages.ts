/** Serves Debian's etcd packages to offline hosts from a local repository. This machine's apt downloads them once. */

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { etcdBinaries } from '../../support/etcd-binaries.js';
import type { LabHost } from './host.js';
import { cacheDir } from './paths.js';

const packages = ['etcd-server', 'etcd-client'];
/** A path on the host. */
const repository = '/opt/etcd-packages';

/** Returns the directory with the packages, which is cached alongside the root file system. */
export function etcdPackages(): string {
  const folder = join(cacheDir, 'etcd-packages');
  if (existsSync(folder)) return folder;
  const partial = `${folder}.half`;
  rmSync(partial, { recursive: true, force: true });
  mkdirSync(partial, { recursive: true });
  execFileSync('apt-get', ['-q', '-o', 'APT::Sandbox::User=root', 'download', ...packages], {
    cwd: partial,
    stdio: 'pipe',
  });
  renameSync(partial, folder);
  return folder;
}

/** Leaves the symlink of a package that was removed but not purged, so a newly installed unit is already enabled. */
export function leaveUnitEnabled(host: LabHost): void {
  const wants = host.path('/etc/systemd/system/multi-user.target.wants');
  mkdirSync(wants, { recursive: true });
  symlinkSync('/lib/systemd/system/etcd.service', join(wants, 'etcd.service'));
}

/** Makes `folder` the host's only package source. */
export function useLocalRepository(host: LabHost, folder: string): void {
  const entries = readdirSync(folder).map((name) => {
    const bytes = readFileSync(join(folder, name));
    mkdirSync(host.path(repository), { recursive: true });
    copyFileSync(join(folder, name), join(host.path(repository), name));
    const control = execFileSync('dpkg-deb', ['-f', join(folder, name)], { encoding: 'utf8' });
    const sha256 = createHash('sha256').update(bytes).digest('hex');
    return `${control.trim()}\nFilename: ./${name}\nSize: ${bytes.length}\nSHA256: ${sha256}\n`;
  });
  writeFileSync(join(host.path(repository), 'Packages'), entries.join('\n'));
  host.write('/etc/apt/sources.list', `deb [trusted=yes] file:${repository} ./\n`);
}

/** A restore needs etcdctl, which Debian ships in etcd-client and not in etcd-server. */
export function installEtcdctl(host: LabHost): void {
  copyFileSync(etcdBinaries('3.4.23').etcdctl, host.path('/usr/bin/etcdctl'));
}

/** Removes etcd and its user, as if they had never been installed. Call this before the host boots. */
export function uninstallEtcd(host: LabHost): void {
  const inHost = (...words: string[]) =>
    execFileSync('chroot', [host.path('/'), ...words], { stdio: 'pipe' });
  // The host is not running, so the package's scripts must not try to stop the service.
  const policy = host.path('/usr/sbin/policy-rc.d');
  writeFileSync(policy, '#!/bin/sh\nexit 101\n', { mode: 0o755 });
  inHost('dpkg', '--purge', 'etcd-server');
  rmSync(policy);
  for (const database of ['passwd', 'group', 'shadow', 'gshadow']) {
    const lines = readFileSync(host.path(`/etc/${database}`), 'utf8').split('\n');
    host.write(`/etc/${database}`, lines.filter((line) => !line.startsWith('etcd:')).join('\n'));
  }
  rmSync(host.path('/var/lib/etcd'), { recursive: true, force: true });
}

export function uninstallEtcdAndTools(host: LabHost): void {
  uninstallEtcd(host);
  execFileSync('chroot', [host.path('/'), 'dpkg', '--purge', 'etcd-client'], { stdio: 'pipe' });
}
