/** An ext4 image on a loop device. Unlike SIGKILL, its power cut loses what was not synced. Mounting it requires root. */

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, realpathSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

const copyAttemptsMax = 50;

/**
 * Thaws when its standard input closes, which also happens if the test is killed, or after ten minutes. It stays in the
 * mount point, so that it cannot reach the parent file system after an unmount.
 */
const freezeScript = `
  trap '' HUP INT TERM PIPE
  mountpoint -q . && fsfreeze --freeze . || exit 1
  echo frozen
  read -r -t 600
  fsfreeze --unfreeze .`;

const run = (program: string, ...args: string[]): string =>
  execFileSync(program, args, { encoding: 'utf8' }).trim();

export class LoopDisk {
  /** Ends `whileFrozen` early. A test that has timed out must call this before it kills its processes. */
  thaw: () => Promise<void> = async () => {};
  private readonly image: string;
  private readonly canary: string;

  constructor(
    private readonly path: string,
    { size = '16G', reservedPercent = 5 } = {},
  ) {
    this.image = `${path}.img`;
    this.canary = join(path, 'canary');
    run('truncate', `--size=${size}`, this.image);
    run(
      'mkfs.ext4',
      '-q',
      '-m',
      String(reservedPercent),
      '-J',
      'size=8',
      '-E',
      'lazy_itable_init=1,lazy_journal_init=1',
      this.image,
    );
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

  /** Blocks every write to this disk while `work` runs. */
  async whileFrozen(work: () => Promise<void>): Promise<void> {
    // fsfreeze acts on whichever file system contains the path.
    const device = run('findmnt', '--noheadings', '--output=SOURCE', '--mountpoint', this.path);
    const image = readFileSync(`/sys/block/${basename(device)}/loop/backing_file`, 'utf8').trim();
    if (image !== realpathSync(this.image)) throw new Error(`${this.image} is not mounted at ${this.path}`);
    const freezer = spawn('bash', ['--norc', '-c', freezeScript], {
      cwd: this.path,
      env: { PATH: process.env.PATH },
      detached: true,
      stdio: ['pipe', 'pipe', 'ignore'],
    });
    const exited = once(freezer, 'exit');
    this.thaw = async () => {
      freezer.stdin.destroy();
      await exited;
    };
    try {
      await Promise.race([once(freezer.stdout, 'data'), exited]);
      if (freezer.exitCode !== null) throw new Error(`cannot freeze ${this.path}`);
      await work();
    } finally {
      await this.thaw();
    }
  }

  unmount(): void {
    run('umount', '--lazy', this.path);
  }

  private mount(): void {
    run('mount', '-o', 'loop,noinit_itable', this.image, this.path);
  }
}
