/** A backup mount that only the agents see. It is in a private mount namespace, so it cannot block other programs. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestCluster } from '../../support/index.js';
import { repoRoot } from '../../support/programs.js';

export class BackupMount {
  path = '';
  private fuse: number | undefined;

  private constructor(
    private readonly holder: ChildProcess,
    private readonly kind: 'disk' | 'smb',
  ) {}

  /** @param kind `smb` imitates the default options: root owns every file, all users can read, and `chown` has no effect */
  static async create(kind: 'disk' | 'smb' = 'disk'): Promise<BackupMount> {
    const holder = spawn('unshare', ['--mount', '--propagation', 'private', 'sh', '-c', 'echo; read _']);
    await once(holder.stdout, 'data');
    return new BackupMount(holder, kind);
  }

  /** Makes the agents run in the namespace. Call this before they start. */
  attach({ dir, nodes }: TestCluster): void {
    this.path = join(dir, 'mnt');
    mkdirSync(this.path);
    this.shell('mkdir "$1.disk" && mount -t tmpfs -o size=2g,mode=755 backups "$1.disk"');
    if (this.kind === 'smb') this.startShare();
    this.mount();
    for (const node of nodes) {
      const wrapper = join(dir, `${node.name}-agent`);
      const command = `nsenter --mount --target ${this.holder.pid} '${process.execPath}' '${node.agentProgram}'`;
      writeFileSync(wrapper, `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 });
      node.agentProgram = wrapper;
    }
  }

  mount(): void {
    this.shell(`mount --bind "$1.${this.kind}" "$1"`);
  }

  private startShare(): void {
    const home = join(repoRoot, '.cache', 'bindfs');
    const bindfs = `LD_LIBRARY_PATH=$(find '${home}' -name 'libfuse*.so.*' -printf '%h:') '${home}/usr/bin/bindfs'`;
    const options = '-u 0 -g 0 -p 0755 --chown-ignore --chgrp-ignore --chmod-ignore --create-as-mounter';
    this.shell(`mkdir "$1.smb" && ${bindfs} ${options} "$1.disk" "$1.smb"`);
  }

  unmount(): void {
    this.shell('umount --no-canonicalize -i -l "$1"');
  }

  /** Covers the mount with a FUSE file system that has no server. */
  hang(): void {
    this.fuse = openSync('/dev/fuse', 'r+');
    this.shell(
      'mount --no-canonicalize -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0,allow_other hung "$1"',
    );
  }

  resume(): void {
    if (this.fuse === undefined) return;
    // This fails all pending requests, also if the test process is killed.
    closeSync(this.fuse);
    this.fuse = undefined;
    this.unmount();
  }

  /** Runs a script in the namespace. `$1` is the mount point. */
  shell(script: string): string {
    const enter = ['--mount', '--target', String(this.holder.pid)];
    return execFileSync('nsenter', [...enter, 'sh', '-c', script, 'sh', this.path], {
      stdio: ['ignore', 'pipe', 'pipe', this.fuse ?? 'ignore'],
      encoding: 'utf8',
      timeout: 60_000,
      killSignal: 'SIGKILL',
    });
  }

  close(): void {
    this.resume();
    // bindfs exits once it is unmounted, and would otherwise keep the namespace alive.
    this.shell('umount --no-canonicalize -i -l "$1" "$1.smb" || :');
    this.holder.stdin?.end();
  }
}
