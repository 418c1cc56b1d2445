/**
 * Runs programs for the lab with fixed argument lists, a clean environment and a timeout. Every error includes the
 * program's output.
 */
import { execFile } from 'node:child_process';
import { sleep } from '../../support/wait.js';

export interface CommandOutput {
  /** The exit code, or `null` (not 128 + signal number) if the program was killed. */
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface CommandOptions {
  readonly input?: string;
  readonly cwd?: string;
  /** Defaults to 2 min, because the machine may be busy. */
  readonly timeoutMs?: number;
}

/** Keeps the developer's environment out of the hosts. */
export const cleanEnvironment = {
  ETCD_AGENT_TEST_COMMAND_LOG: process.env.ETCD_AGENT_TEST_COMMAND_LOG ?? '',
  PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
  LANG: 'C.UTF-8',
  HOME: '/root',
  DEBIAN_FRONTEND: 'noninteractive',
  /** Makes suggested commands start with `coordinator` instead of its path in this checkout. */
  COORDINATOR_CHECKOUT: '',
};

/** Runs a program to completion with any exit code. Rejects only if it cannot be started. */
export function runCommand(
  program: string,
  args: readonly string[],
  { input = '', cwd, timeoutMs = 120_000 }: CommandOptions = {},
): Promise<CommandOutput> {
  return new Promise((resolve, reject) => {
    const child = execFile(
      program,
      [...args],
      { cwd, env: cleanEnvironment, timeout: timeoutMs, killSignal: 'SIGKILL', maxBuffer: 32 * 1024 ** 2 },
      (error, stdout, stderr) => {
        const code = error === null ? 0 : error.code;
        if (typeof code === 'string') reject(new Error(`${program}: ${code}`, { cause: error }));
        else resolve({ code: code ?? null, stdout, stderr });
      },
    );
    // A program may exit without reading its input.
    child.stdin?.on('error', () => {});
    child.stdin?.end(input);
  });
}

/** Runs a program that must succeed; returns what it wrote to stdout. */
export async function mustRun(
  program: string,
  args: readonly string[],
  options: CommandOptions = {},
): Promise<string> {
  const output = await runCommand(program, args, options);
  if (output.code !== 0) throw new Error(describeCommandOutput([program, ...args], output));
  return output.stdout;
}

export function describeCommandOutput(
  words: readonly string[],
  { code, stdout, stderr }: CommandOutput,
): string {
  const tail = `${stdout}\n${stderr}`.trim().split('\n').slice(-20).join('\n');
  return `${words.join(' ')}: ${code === null ? 'killed at its deadline' : `exit status ${code}`}\n${tail}`;
}

/** Ends a wait that is stuck. A boot or a repair takes a few seconds on an idle machine. */
export const waitMsMax = 180_000;
const pollMs = 250;
const pollMsMax = 3_000;

/** Polls `probe` until it returns a value. Rejects at the deadline with its last `notYet`. */
export async function pollUntil<T>(
  what: string,
  timeoutMs: number,
  probe: () => Promise<{ readonly value: T } | { readonly notYet: string }>,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const startedMs = performance.now();
    const outcome = await probe();
    if ('value' in outcome) return outcome.value;
    if (performance.now() > deadline) {
      throw new Error(`${what}: timed out after ${timeoutMs} ms; last result: ${outcome.notYet}`);
    }
    // Most probes start processes, which take CPU time from the hosts.
    await sleep(Math.min(pollMs + 3 * (performance.now() - startedMs), pollMsMax));
  }
}

/** Polls `read` until its result matches the pattern, and returns that result. */
export function pollUntilMatches(pattern: RegExp, read: () => string | Promise<string>): Promise<string> {
  return pollUntil(`output that matches ${pattern}`, waitMsMax, async () => {
    const text = await read();
    return pattern.test(text) ? { value: text } : { notYet: text };
  });
}
