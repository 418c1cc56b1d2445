/**
 * Runs a program to completion with a timeout and an output limit. No shell is used. Failures are returned rather than
 * thrown, so callers decide how to handle a non-zero exit code. Do not use this for long-running processes such as
 * etcd.
 */
import type { FileOwner } from '../files/files.js';
import { spawnChild } from './spawn-child.js';

export interface RunOptions {
  /** Timeout in milliseconds. When it expires, the program and its children are killed. */
  readonly timeoutMs: number;
  /**
   * Output limit, applied separately to stdout and stderr. The program is killed if it exceeds the limit. Defaults to 1
   * MiB.
   */
  readonly maxBytes?: number;
  /**
   * The program's complete environment. No variables are inherited from this process. The default sets a standard PATH
   * and LC_ALL=C, so that output is the same on every host.
   */
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd?: string;
  /** The user to run as. Requires root. */
  readonly owner?: FileOwner;
  /** Data to write to the program's stdin, which is then closed. Defaults to an empty string. */
  readonly input?: string | Uint8Array;
  /** Aborting this signal kills the program and its children. The result then has kind `signalled`. */
  readonly signal?: AbortSignal;
  /** Runs the program in this process's group, so that it is killed with the group. A timeout then spares its children. */
  readonly sharesGroup?: boolean;
  /**
   * Receives all of stdout whenever it ends in a newline. If it returns true, the program is killed, and the result has
   * kind `signalled` and is returned without waiting for the exit. The program's children are spared, as after an exit.
   */
  readonly isComplete?: (stdout: string) => boolean;
}

interface Output {
  readonly stdout: string;
  readonly stderr: string;
}

export type ProgramResult = Output &
  (
    | { readonly kind: 'exited'; readonly code: number }
    | { readonly kind: 'signalled'; readonly signal: NodeJS.Signals }
    | { readonly kind: 'timedOut'; readonly timeoutMs: number; readonly isStalled?: true }
    | { readonly kind: 'tooMuchOutput'; readonly maxBytes: number }
    /** The program could not be started. `code` is the errno name, such as `ENOENT` if the program does not exist. */
    | { readonly kind: 'notStarted'; readonly code: string; readonly message: string }
  );

const summaryCharsMax = 500;
const newline = 0x0a;

/** The default environment for child processes. */
export const minimalEnvironment: Readonly<Record<string, string>> = {
  PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
  LC_ALL: 'C',
};

/** Runs `file` with `args`. Never throws and never rejects. */
export function runProgram(
  file: string,
  args: readonly string[],
  options: RunOptions,
): Promise<ProgramResult> {
  const { timeoutMs, maxBytes = 1024 * 1024, env = minimalEnvironment, cwd, input, signal, owner } = options;
  return new Promise((resolve) => {
    // `detached` creates a new process group, so a timeout also kills the program's children.
    const child = spawnChild(file, args, {
      cwd,
      env: { ...env },
      stdio: ['pipe', 'pipe', 'pipe'],
      detached: !options.sharesGroup,
      ...owner,
    });
    // Ignore write errors on stdin, because the program may exit without reading its input.
    child.stdin.on('error', () => {});
    child.stdin.end(input ?? '');
    // A process outside the group, such as an ssh master, could keep the pipes open indefinitely.
    const closePipes = () => {
      child.stdout.destroy();
      child.stderr.destroy();
    };
    const abort = () => {
      if (options.sharesGroup) child.kill('SIGKILL');
      else killProcessGroup(child.pid);
      closePipes();
    };
    if (signal?.aborted === true) abort();
    signal?.addEventListener('abort', abort, { once: true });
    const collected = { stdout: [] as Buffer[], stderr: [] as Buffer[] };
    let verdict:
      | { kind: 'timedOut'; timeoutMs: number }
      | { kind: 'tooMuchOutput'; maxBytes: number }
      | undefined;
    const end = (why: NonNullable<typeof verdict>) => {
      verdict ??= why;
      abort();
    };
    const timer = setTimeout(() => end({ kind: 'timedOut', timeoutMs }), timeoutMs);
    for (const name of ['stdout', 'stderr'] as const) {
      let total = 0;
      child[name].on('data', (chunk: Buffer) => {
        total += chunk.length;
        if (total > maxBytes) {
          end({ kind: 'tooMuchOutput', maxBytes });
        } else {
          collected[name].push(chunk);
        }
      });
    }
    const output = (): Output => ({ stdout: text(collected.stdout), stderr: text(collected.stderr) });
    const finish = (result: ProgramResult) => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', abort);
      resolve(result);
    };
    child.stdout.on('data', (chunk: Buffer) => {
      if (verdict !== undefined || chunk.at(-1) !== newline) return;
      if (!options.isComplete?.(text(collected.stdout))) return;
      child.kill('SIGKILL');
      closePipes();
      finish({ kind: 'signalled', signal: 'SIGKILL', ...output() });
    });
    child.on('error', (error: NodeJS.ErrnoException) => {
      finish({ kind: 'notStarted', code: error.code ?? 'UNKNOWN', message: error.message, ...output() });
    });
    child.on('close', (code, exitSignal) => {
      if (verdict !== undefined) {
        finish({ ...verdict, ...output() });
      } else if (exitSignal !== null) {
        finish({ kind: 'signalled', signal: exitSignal, ...output() });
      } else {
        finish({ kind: 'exited', code: code ?? -1, ...output() });
      }
    });
  });
}

/** Summarizes a program's result in one line for error messages. */
export function describeProgramResult(program: string, result: ProgramResult): string {
  const output = lastOutputLines(result, 3);
  const suffix = output === '' ? '' : `: ${output}`;
  switch (result.kind) {
    case 'exited':
      return `${program} exited with ${result.code}${suffix}`;
    case 'signalled':
      return `${program} was terminated by ${result.signal}${suffix}`;
    case 'timedOut':
      if (result.isStalled) return `${program} made no progress for ${result.timeoutMs} ms${suffix}`;
      return `${program} did not finish within ${result.timeoutMs} ms${suffix}`;
    case 'tooMuchOutput':
      return `${program} wrote more than ${result.maxBytes} bytes`;
    case 'notStarted':
      return `${program} could not be started: ${result.message}`;
  }
}

/** Joins the last lines. A long text loses its middle, because Go programs end an error with its cause. */
export function lastOutputLines({ stdout, stderr }: Output, count: number): string {
  const text = (stderr || stdout).trim().split('\n').slice(-count).join(' / ');
  if (text.length <= summaryCharsMax) return text;
  return `${text.slice(0, summaryCharsMax / 2)} ... ${text.slice(-summaryCharsMax / 2)}`;
}

export function killProcessGroup(pid: number | undefined): void {
  if (pid === undefined) {
    return;
  }
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // The process has already exited.
  }
}

function text(chunks: readonly Buffer[]): string {
  return Buffer.concat(chunks).toString('utf8');
}
