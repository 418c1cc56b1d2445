/**
 * A synchronous log destination that never crashes the program. If the disk is full or the pipe is closed, lines are
 * dropped, and the next successful write reports how many were lost.
 */
import { mkdirSync, openSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import { journalPrefix } from './journal-priority.js';

/** Maximum number of retries when the log pipe is full. The limit keeps a slow reader from hanging the program. */
const busyTriesMax = 10;
const busyMs = 10;

/** The part of the stream interface that pino needs. */
export interface LogDestination {
  write(line: string): void;
}

/**
 * Creates a log destination that drops a line if the write fails. `target` is a file descriptor or a path. A path is
 * opened in append mode, and the file and its directory are created if necessary.
 */
export function lossyLogDestination(target: number | string): LogDestination {
  let lost = 0;
  let cutOff = false;
  let fd = typeof target === 'number' ? target : undefined;
  const open = (path: string) => {
    mkdirSync(dirname(path), { recursive: true });
    return openSync(path, 'a', 0o640);
  };
  return {
    write(line) {
      try {
        fd ??= open(target as string);
        const before = `${cutOff ? '\n' : ''}${lost === 0 ? '' : journalPrefix('warn', fd) + lostLine(lost)}`;
        const level = /^\{"level":"(\w+)"/.exec(line)?.[1] ?? 'info';
        writeWhole(fd, before + journalPrefix(level, fd) + line, () => {
          cutOff = true;
        });
        lost = 0;
        cutOff = false;
      } catch {
        lost += 1;
      }
    },
  };
}

function lostLine(count: number): string {
  const msg = `${count} earlier log lines could not be written`;
  return `${JSON.stringify({ level: 'warn', time: new Date().toISOString(), msg })}\n`;
}

/**
 * Writes all of `text`, or throws. Calls `onStarted` after each partial write, so that the caller can tell whether a
 * failure left an incomplete line in the log.
 */
function writeWhole(fd: number, text: string, onStarted: () => void): void {
  let rest = Buffer.from(text);
  for (let busy = 0; rest.length > 0;) {
    try {
      rest = rest.subarray(writeSync(fd, rest));
      if (rest.length > 0) onStarted();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN' || ++busy > busyTriesMax) throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, busyMs);
    }
  }
}
