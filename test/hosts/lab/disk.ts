/**
 * A host's disk: a writable layer over the root file system that all hosts share. A copy of the layer is a disk
 * snapshot, and an empty layer is a newly installed host. Except for `copyTo`, the host must be powered off.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { release } from 'node:os';
import { join } from 'node:path';
import { mustRun } from './commands.js';

/**
 * With `volatile` (Linux 5.10), a host's fsync does not wait for this machine's disk. A power cut only kills the host's
 * processes, so their writes survive anyway.
 */
const unsynced = isAtLeast(release(), [5, 10]) ? ',volatile' : '';

function isAtLeast(version: string, [major, minor]: readonly [number, number]): boolean {
  const [first = 0, second = 0] = version.split('.').map((part) => Number.parseInt(part, 10));
  return first > major || (first === major && second >= minor);
}

export class OverlayDisk {
  /** The mount point of the merged file system on this machine. */
  readonly root: string;
  private readonly upper: string;
  private readonly work: string;

  constructor(
    home: string,
    private readonly rootFileSystem: string,
  ) {
    this.root = join(home, 'root');
    this.upper = join(home, 'upper');
    this.work = join(home, 'work');
  }

  /** Resets the disk to the newly installed state. */
  async makeFresh(): Promise<void> {
    await this.replaceLayer(async () => mkdirSync(this.upper));
  }

  /** The host must be off or frozen, and `to` must not exist. */
  async copyTo(to: string): Promise<void> {
    await mustRun('cp', ['-a', '--sparse=always', this.upper, to]);
  }

  /** Replaces the disk's contents with the copy, which is kept. */
  async restoreFrom(copy: string): Promise<void> {
    await this.replaceLayer(() => mustRun('cp', ['-a', '--sparse=always', copy, this.upper]));
  }

  // Changing a mounted layer has undefined behavior.
  private async replaceLayer(make: () => Promise<unknown>): Promise<void> {
    if (this.isMounted) await mustRun('umount', [this.root]);
    this.isMounted = false;
    for (const layer of [this.upper, this.work]) rmSync(layer, { recursive: true, force: true });
    for (const directory of [this.work, this.root]) mkdirSync(directory, { recursive: true });
    await make();
    const layers = `lowerdir=${this.rootFileSystem},upperdir=${this.upper},workdir=${this.work}`;
    await mustRun('mount', ['-t', 'overlay', 'overlay', '-o', `${layers}${unsynced}`, this.root]);
    this.isMounted = true;
  }

  private isMounted = false;
}
