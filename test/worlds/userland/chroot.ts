/**
 * A root directory that holds busybox and whatever a test adds, but none of this machine's libraries. Commands run in
 * private mount, network and PID namespaces, so they reach only loopback and leave no process or mount behind.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { type ProgramOutcome, startProgram } from '../../support/programs.js';
import { busybox } from './parts.js';

const devices = ['null', 'zero', 'urandom'];
const namespaces = ['--mount', '--net', '--pid', '--fork', '--kill-child'];

/** Arguments: the root directory and a script. The final `exit` keeps the shell as PID 1, where it reaps orphans. */
const chrootScript = `set -e
"$1/bin/busybox" ip link set lo up
# The agent looks up the mount that holds its data directory, so the root must be a mount point.
mount --bind "$1" "$1"
mount -t proc proc "$1/proc"
for device in ${devices.join(' ')}; do mount --bind "/dev/$device" "$1/dev/$device"; done
chroot "$1" /bin/sh -ec "$2"
exit`;

export function chrootUnavailableReason(): string | undefined {
  if (process.arch !== 'x64') return 'it needs an x86-64 machine';
  return spawnSync('unshare', [...namespaces, 'true']).status === 0 ? undefined : 'it needs root and unshare';
}

/** Must be created inside a test. The directory is removed when that test finishes. */
export class Chroot {
  private readonly root = mkdtempSync(join(tmpdir(), 'chroot-'));

  constructor() {
    onTestFinished(() => rmSync(this.root, { recursive: true, force: true }));
    for (const name of ['bin', 'dev', 'etc', 'proc', 'root', 'tmp']) mkdirSync(this.path(name));
    for (const name of devices) writeFileSync(this.path(`dev/${name}`), '');
    writeFileSync(this.path('etc/passwd'), 'root:x:0:0::/root:/bin/sh\n');
    writeFileSync(this.path('etc/hosts'), '127.0.0.1 localhost\n');
    copyFileSync(busybox, this.path('bin/busybox'));
    execFileSync('chroot', [this.root, '/bin/busybox', '--install', '/bin']);
  }

  path(inside: string): string {
    return join(this.root, inside);
  }

  /** Copies a file, or the contents of a directory. */
  copy(from: string, inside: string): void {
    execFileSync('cp', ['-aT', from, this.path(inside)]);
  }

  /** Unpacks a .deb or an .rpm without running its scripts. */
  unpack(file: string): void {
    if (file.endsWith('.deb')) execFileSync('dpkg', ['-x', file, this.root]);
    else
      execFileSync('sh', ['-c', 'rpm2cpio "$1" | bin/busybox cpio -id', 'sh', file], {
        cwd: this.root,
        stdio: 'pipe',
      });
  }

  run(script: string, timeoutMs: number): Promise<ProgramOutcome> {
    const env = { HOME: '/root', PATH: '/usr/sbin:/usr/bin:/sbin:/bin' };
    return startProgram('unshare', [...namespaces, 'sh', '-c', chrootScript, 'sh', this.root, script], {
      env,
      timeoutMs,
    }).ended;
  }
}
