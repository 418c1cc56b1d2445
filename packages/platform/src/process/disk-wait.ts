/**
 * Detects whether a process or any of its descendants is in uninterruptible disk sleep (state D). Reads /proc
 * synchronously, because a stalled disk can block the libuv thread pool.
 */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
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

export interface BlockedThread {
  /** Stays the same only while the thread does not wake up, because it includes the number of context switches. */
  readonly waitId: string;
  /** Undefined if the system call takes no file descriptor, or if this process may not trace the thread. */
  readonly path: string | undefined;
}

/** Lists a process's threads in state D. A thread that waits for a CPU is in state R instead. Never throws. */
export function blockedThreads(pid: number, proc = '/proc'): BlockedThread[] {
  const tasks = join(proc, String(pid), 'task');
  const threads = entries(tasks);
  const blocked = threads.flatMap((thread) => {
    const task = join(tasks, thread);
    if (uninterruptibleTaskName(text(join(task, 'stat'))) === undefined) return [];
    const switches = /^voluntary_ctxt_switches:\s*(\d+)/m.exec(text(join(task, 'status')))?.[1];
    return switches === undefined ? [] : [{ waitId: `${thread}:${switches}`, path: systemCallPath(task) }];
  });
  // The freezer of cgroup v1 puts every thread in state D.
  return blocked.length === threads.length ? [] : blocked;
}

/** Counts the writes that a device such as `254:0` has completed. Returns undefined if it is not a block device. */
export function completedWrites(device: string): number | undefined {
  const count = text(`/sys/dev/block/${device}/stat`).split(/\s+/)[4];
  return count === undefined ? undefined : Number(count);
}

function systemCallPath(task: string): string | undefined {
  const [, firstArgument] = text(join(task, 'syscall')).split(' ');
  try {
    return readlinkSync(join(task, 'fd', String(Number(firstArgument))));
  } catch {
    return undefined;
  }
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
