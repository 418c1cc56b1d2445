/** An ext4 image on a loop device. Unlike SIGKILL, its power cut loses what was not synced. Mounting it requires root. */

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

const copyAttemptsMax = 50;

const run = (program: string, ...args: string[]): string =>
  execFileSync(program, args, { encoding: 'utf8' }).trim();

export class LoopDisk {
  private readonly image: string;
  private readonly canary: string;

  constructor(private readonly path: string) {
    this.image = `${path}.img`;
    this.canary = join(path, 'canary');
    run('truncate', '--size=16G', this.image);
    run('mkfs.ext4', '-q', '-J', 'size=8', '-E', 'lazy_itable_init=1,lazy_journal_init=1', this.image);
    this.mount();
  }

  /** Whether a write from just before the cut, which was never synced, is still there. */
  get hasUnsyncedWrite(): boolean {
    return existsSync(this.canary) && readFileSync(this.canary, 'utf8') === 'unsynced';
  }

  /** Copies what has reached the device. Every process that uses the disk must be suspended. */
  cutPower(): void {
    const device = basename(run('findmnt', '--noheadings', '--output=SOURCE', '--mountpoint', this.path));
    const activity = (): string => readFileSync(`/sys/block/${device}/stat`, 'utf8');
    for (let attempt = 0; attempt < copyAttemptsMax; attempt++) {
      writeFileSync(this.canary, 'synced', { flush: true });
      const before = activity();
      writeFileSync(this.canary, 'unsynced', { flag: 'r+' });
      run('cp', '--sparse=always', this.image, `${this.image}.cut`);
      if (activity() === before) return;
    }
    throw new Error(`${device} was written to during every copy`);
  }

  /** Replaces the disk with that copy. The processes must have exited. */
  restorePower(): void {
    this.unmount();
    renameSync(`${this.image}.cut`, this.image);
    this.mount();
  }

  unmount(): void {
    run('umount', '--lazy', this.path);
  }

  private mount(): void {
    run('mount', '-o', 'loop,noinit_itable', this.image, this.path);
  }
}
