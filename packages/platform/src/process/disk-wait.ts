/**
 * Detects whether a process or any of its descendants is in uninterruptible disk sleep (state D). Reads /proc
 * synchronously, because a stalled disk can block the libuv thread pool.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Looks for a thread that is blocked on disk I/O and returns its name, such as `libuv-worker` or `etcd`. `proc` is the
 * procfs mount point. Never throws.
 */
export function findTaskInDiskWait(pid: number = process.pid, proc = '/proc'): string | undefined {
  for (const thread of entries(join(proc, String(pid), 'task'))) {
    const task = join(proc, String(pid), 'task', thread);
    const name = uninterruptibleTaskName(text(join(task, 'stat')));
    if (name !== undefined) return name;
    // Check child processes too. They are skipped if the kernel was built without CONFIG_PROC_CHILDREN, which provides
    // the `children` file.
    for (const child of text(join(task, 'children')).split(' ').filter(Boolean)) {
      const found = findTaskInDiskWait(Number(child), proc);
      if (found !== undefined) return found;
    }
  }
  return undefined;
}

/**
 * Parses a /proc/PID/stat line and returns the command name if the process is in uninterruptible sleep (state D).
 * Splits at the last `)`, because the name itself may contain parentheses and spaces.
 */
export function uninterruptibleTaskName(stat: string): string | undefined {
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
