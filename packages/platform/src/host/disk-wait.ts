/**
 * Detects whether this process or a descendant is in uninterruptible disk sleep (state D). Uses synchronous reads,
 * because a stalled disk blocks the thread pool.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Returns the name of a thread that is blocked on disk I/O (such as `libuv-worker` or `etcd`), if there is one. `proc`
 * is the procfs mount point. Never throws.
 */
export function waitingForDisk(pid: number = process.pid, proc = '/proc'): string | undefined {
  for (const thread of entries(join(proc, String(pid), 'task'))) {
    const task = join(proc, String(pid), 'task', thread);
    const name = uninterruptible(text(join(task, 'stat')));
    if (name !== undefined) return name;
    // Check child processes too. If the kernel was built without CONFIG_PROC_CHILDREN, the `children` file does not
    // exist and they are skipped.
    for (const child of text(join(task, 'children')).split(' ').filter(Boolean)) {
      const found = waitingForDisk(Number(child), proc);
      if (found !== undefined) return found;
    }
  }
  return undefined;
}

/** Returns the name from a /proc/PID/stat line if the state is D. The name may contain parentheses and spaces. */
export function uninterruptible(stat: string): string | undefined {
  const end = stat.lastIndexOf(') ');
  return end > 0 && stat.startsWith('D', end + 2) ? stat.slice(stat.indexOf('(') + 1, end) : undefined;
}

function entries(directory: string): string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}

function text(path: string): string {
  try {
    return readFileSync(path, 'utf8').trim();
  } catch {
    return '';
  }
}
