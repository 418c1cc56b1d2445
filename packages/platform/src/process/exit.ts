/**
 * Exits a process without Node.js's shutdown, which waits for all of its threads, and so hangs with any file or DNS
 * request, for example on a dead NFS mount. Before 26.15.1, it can also deadlock with V8's compiler threads
 * (https://github.com/nodejs/node/issues/54918). Every program exits through this module. It is a separate export, because
 * the bundle for `--help` must stay small.
 */
import { inspect } from 'node:util';

interface StandardStream {
  readonly _handle?: { setBlocking?(isBlocking: boolean): void } | null;
}

/** Like `process.exit`: runs the `exit` listeners, and discards output that a pipe has not yet accepted. */
export function exitNow(code = Number(process.exitCode ?? 0)): never {
  // This listener does not return, so it must be added last.
  process.once('exit', avoidShutdown);
  return process.exit(code);
}

/** Waits until stdout and stderr have accepted all output, then exits with `process.exitCode`. */
export async function flushAndExit(): Promise<never> {
  // The wait also lets a stream report a failed write, which must not end in success.
  for (const stream of [process.stdout, process.stderr])
    await new Promise((resolve) => stream.write('', resolve));
  return exitNow();
}

/** Covers the exits that a program does not request: an uncaught error, and an event loop without work. */
export function handleImplicitExits(): void {
  process.on('uncaughtException', (error) => {
    process.stderr.write(`${inspect(error)}\n`);
    exitNow(1);
  });
  process.on('beforeExit', () => exitNow());
}

/** The kernel ends all other threads in an `execve`, and the shell supplies the exit code. */
function avoidShutdown(code: number): void {
  try {
    restoreStandardStreams();
    process.execve?.('/bin/sh', ['sh', '-c', `exit ${code & 0xff}`], {});
  } catch {
    // Without a shell, Node.js shuts down as usual.
  }
}

/** Node.js's shutdown would do this. The next command of a script shares the pipes and the terminal. */
function restoreStandardStreams(): void {
  if (process.stdin.isRaw) process.stdin.setRawMode(false);
  for (const stream of [process.stdin, process.stdout, process.stderr])
    (stream as StandardStream)._handle?.setBlocking?.(true);
}
