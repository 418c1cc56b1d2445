/** A small tmpfs for full-disk tests. Mounting it requires root. */
import { spawnSync } from 'node:child_process';
import { closeSync, mkdirSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';

/** The smallest unit that a tmpfs allocates. */
const page = Buffer.alloc(4_096);

export interface SmallDisk {
  readonly path: string;
  /** Uses up all free space. */
  fill(): void;
  /** Frees the space that `fill` used. */
  empty(): void;
  unmount(): void;
}

/** Mounts a tmpfs of `size` (in mount's syntax, such as `8m`) at `path`. If that fails, calls `skip` with the reason. */
export function mountSmallDisk(path: string, size: string, skip: (why: string) => never): SmallDisk {
  mkdirSync(path, { recursive: true });
  const mounted = spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${size},mode=0700`, 'tmpfs', path]);
  if (mounted.status !== 0) {
    const why = `a full disk needs root, to mount a tmpfs: ${String(mounted.stderr ?? mounted.error).trim()}`;
    return skip(why);
  }
  const filler = join(path, 'filler');
  return {
    path,
    fill() {
      const file = openSync(filler, 'w');
      try {
        // Write until ENOSPC. Other processes may write concurrently, so the reported free space is unreliable.
        for (;;) writeSync(file, page);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
      } finally {
        closeSync(file);
      }
    },
    empty: () => rmSync(filler),
    unmount() {
      // Unmount lazily, because an exiting process may still have a file open.
      const { status, stderr } = spawnSync('umount', ['-l', path]);
      if (status !== 0) throw new Error(`umount ${path}: ${String(stderr)}`);
    },
  };
}
