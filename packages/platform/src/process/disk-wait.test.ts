import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../testing/scratch.js';
import { blockedThreads, findTaskInDiskWait, uninterruptibleTaskName } from './disk-wait.js';

/** Builds a fake /proc from a map of `pid/tid` to state and children. */
function procWith(threads: Readonly<Record<string, readonly [stat: string, children?: string]>>): string {
  const proc = temporaryDirectory();
  for (const [id, [stat, children]] of Object.entries(threads)) {
    const [pid, thread] = id.split('/') as [string, string];
    const task = join(proc, pid, 'task', thread);
    mkdirSync(task, { recursive: true });
    writeFileSync(join(task, 'stat'), `${thread} ${stat} 1 1 1 0 -1\n`);
    if (children !== undefined) writeFileSync(join(task, 'children'), children);
  }
  return proc;
}

test('finds a thread or child process in uninterruptible sleep', () => {
  const sleeping = {
    '7/7': ['(node) S', '8 '],
    '7/9': ['(libuv-worker) S'],
    '8/8': ['(etcd) R', ''],
  } as const;
  expect(findTaskInDiskWait(7, procWith(sleeping))).toBeUndefined();
  expect(findTaskInDiskWait(7, procWith({ ...sleeping, '7/9': ['(libuv-worker) D'] }))).toBe('libuv-worker');
  expect(findTaskInDiskWait(7, procWith({ ...sleeping, '8/8': ['(etcd) D', ''] }))).toBe('etcd');
});

test('a process name that looks like a state is not parsed as the state', () => {
  expect(uninterruptibleTaskName('7 (x) D ) S 1 1')).toBeUndefined();
  expect(uninterruptibleTaskName('7 (x) S ) D 1 1')).toBe('x) S ');
  expect(uninterruptibleTaskName('')).toBeUndefined();
});

test('a nonexistent process is not reported as waiting for the disk', () => {
  expect(findTaskInDiskWait(2 ** 30)).toBeUndefined();
});

test('lists a thread that waits for a disk with its file, but not a runnable thread or a frozen process', () => {
  const root = temporaryDirectory();
  const setThread = (id: number, state: string) => {
    const task = join(root, '1', 'task', String(id));
    mkdirSync(join(task, 'fd'), { recursive: true });
    writeFileSync(join(task, 'stat'), `${id} (etcd) ${state} 1`);
    writeFileSync(join(task, 'status'), 'voluntary_ctxt_switches:\t7\nnonvoluntary_ctxt_switches:\t9\n');
    writeFileSync(join(task, 'syscall'), '75 0xc 0x0');
    return task;
  };
  setThread(1, 'R');
  symlinkSync('/wal/0.wal', join(setThread(2, 'D'), 'fd', '12'));
  expect(blockedThreads(1, root)).toEqual([{ waitId: '2:7', path: '/wal/0.wal' }]);
  setThread(1, 'D');
  expect(blockedThreads(1, root)).toEqual([]);
});
