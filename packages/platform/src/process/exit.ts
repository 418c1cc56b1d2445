/**
 * Exits a process without Node.js's shutdown, which can deadlock: it waits for V8's compiler threads, and one of those may
 * be waiting for the main thread to collect garbage (https://github.com/nodejs/node/issues/54918). Every program exits
 * through this module. It is a separate export, because the bundle for `--help` must stay small.
 */
import { accessSync, constants } from 'node:fs';
import { inspect } from 'node:util';
import { collectGarbage } from '../files/buffers.js';

const shell = '/bin/sh';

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

function avoidShutdown(code: number): void {
  try {
    replaceProcess(code);
  } catch {
    // The fallback also covers this case.
  }
  // A full collection releases the waiting threads, and leaves the last compilations megabytes to allocate. It is only
  // the fallback, because it takes longer and leaves the shutdown waiting for file and DNS requests.
  collectGarbage();
}

/** The kernel ends all other threads in an `execve`, and the shell supplies the exit code. Returns if unsupported. */
function replaceProcess(code: number): void {
  const { execve } = process;
  if (execve === undefined) return;
  // In some Node.js releases, a failed `execve` aborts the process.
  accessSync(shell, constants.X_OK);
  restoreStandardStreams();
  execve(shell, ['sh', '-c', `exit ${code & 0xff}`], {});
}

/** Node.js's shutdown would do this. The next command of a script shares the pipes and the terminal. */
function restoreStandardStreams(): void {
  if (process.stdin.isRaw) process.stdin.setRawMode(false);
  for (const stream of [process.stdin, process.stdout, process.stderr])
    (stream as StandardStream)._handle?.setBlocking?.(true);
}
