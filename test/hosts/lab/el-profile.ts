/**
 * The EL-like profile: a Debian 12 host that behaves like a hardened EL 8 host. It has cgroup v1, a `systemd-notify` that
 * loses messages, and the settings of a security baseline. `emulateEl8` adds EL's name and packages.
 */
import { execFileSync } from 'node:child_process';
import { appendFileSync, chmodSync, readdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { cleanEnvironment } from './commands.js';
import type { HostSoftware, LabHost } from './host.js';

/** An account with passwordless sudo. */
export const sudoUser = 'admin';
export const sshBanner = 'Authorized uses only. All activity may be monitored and reported.';

/** Adds the profile to a host's software, as in `equip: () => elLike(agentFromCheckout)`. */
export function elLike(software: HostSoftware): HostSoftware {
  // The systemd of Debian 13 no longer supports cgroup v1.
  return { ...software, release: 'bookworm', cgroups: 'v1', customize };
}

function customize(host: LabHost): void {
  loseNotifications(host);
  removeDebianDefaults(host);
  restrictUmask(host);
  mountTemporaryDirsNoexec(host);
  addSudoUser(host);
  host.write('/etc/issue.net', `${sshBanner}\n`);
  host.write('/etc/ssh/sshd_config.d/banner.conf', 'Banner /etc/issue.net\n');
}

/**
 * Before version 246, systemd-notify exits without waiting for systemd. With cgroup v1, systemd cannot find the unit of
 * a sender that has exited, and drops its message.
 */
function loseNotifications(host: LabHost): void {
  const program = '/usr/bin/systemd-notify';
  const original = '/usr/lib/systemd/systemd-notify';
  renameSync(host.path(program), host.path(original));
  host.write(program, `#!/bin/sh\nexec ${original} --no-block "$@"\n`);
  chmodSync(host.path(program), 0o755);
}

function removeDebianDefaults(host: LabHost): void {
  rmSync(host.path('/usr/bin/sh'));
  symlinkSync('bash', host.path('/usr/bin/sh'));
  // Without this directory, the journal is lost at a reboot.
  rmSync(host.path('/var/log/journal'), { recursive: true, force: true });
  for (const name of readdirSync(host.path('/usr/bin'))) {
    if (/^(apt|dpkg|deb-systemd)(-|$)/.test(name)) rmSync(host.path(`/usr/bin/${name}`));
  }
}

/** Applies to ssh sessions and to sudo. */
function restrictUmask(host: LabHost): void {
  for (const name of ['common-session', 'common-session-noninteractive'])
    appendFileSync(
      host.path(`/etc/pam.d/${name}`),
      'session optional pam_umask.so umask=0077 nousergroups\n',
    );
}

/** systemd-nspawn has already mounted /tmp, so an entry in /etc/fstab would have no effect. */
function mountTemporaryDirsNoexec(host: LabHost): void {
  const unit = `[Unit]
DefaultDependencies=no
Before=local-fs.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=mount -o remount,bind,noexec,nosuid,nodev /tmp
ExecStart=mount -o bind,noexec,nosuid,nodev /var/tmp /var/tmp
`;
  host.write('/etc/systemd/system/lab-noexec.service', unit);
  host.write('/etc/systemd/system/local-fs.target.d/noexec.conf', '[Unit]\nRequires=lab-noexec.service\n');
}

export function addSudoUser(host: LabHost): void {
  const useradd = ['useradd', '--create-home', '--shell', '/bin/bash', sudoUser];
  execFileSync('chroot', [host.path('/'), ...useradd], { env: cleanEnvironment, stdio: 'pipe' });
  host.write(`/etc/sudoers.d/${sudoUser}`, `${sudoUser} ALL=(ALL) NOPASSWD: ALL\n`);
}
