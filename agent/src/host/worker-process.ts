/**
 * Runs a job in a child process of the `etcd-agent` program. The job travels as JSON on stdin, so no secret appears in
 * `ps`, and the result returns as one line of JSON on stdout.
 */
import type { ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { json } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { setFlagsFromString } from 'node:v8';
import { type FileOwner, type ProgramResult, runProgram, spawnChild } from '@etcd-agent/platform';
import { exitNow } from '@etcd-agent/platform/exit';
import { rpcLimits } from '@etcd-agent/protocol';
import type * as z from 'zod';
import { inheritSymlinkGuard, workerEnvironment } from './guard-symlinks.js';

/** The arguments that turn the program into a worker. */
export const workerArguments = {
  upload: 'upload-worker',
  webhook: 'webhook-worker',
  load: 'load-worker',
  archive: 'archive-worker',
  history: 'history-worker',
  database: 'database-worker',
} as const;

const parentPollMs = 1_000;

interface WorkerOptions<Result> {
  readonly resultSchema: z.ZodType<Result>;
  readonly timeoutMs: number;
  /** Kills the worker when aborted. */
  readonly signal: AbortSignal;
  /** Describes the failure of a worker that printed no valid result. */
  readonly onNoResult: (exit: ProgramResult) => Result;
}

/** Starts a worker and returns its result as soon as it is printed, even if the worker fails to exit. Never rejects. */
export async function runInWorker<Result>(
  worker: keyof typeof workerArguments,
  job: object,
  { resultSchema, timeoutMs, signal, onNoResult }: WorkerOptions<Result>,
): Promise<Result> {
  let printed: { readonly result: Result } | undefined;
  const parse = (stdout: string) => {
    try {
      printed ??= { result: resultSchema.parse(JSON.parse(stdout)) };
    } catch {
      // The output is incomplete, or `onNoResult` describes it.
    }
    return printed;
  };
  // The agent's V8 flags are not passed on.
  const exit = await runProgram(
    process.execPath,
    [workerScript(worker), workerArguments[worker], String(process.pid)],
    {
      env: workerEnvironment(),
      input: JSON.stringify(job),
      maxBytes: rpcLimits.frameBytesMax,
      timeoutMs,
      signal,
      isComplete: (stdout) => parse(stdout) !== undefined,
    },
  );
  return (parse(exit.stdout) ?? { result: onNoResult(exit) }).result;
}

/** The command with which another program can run a worker. */
export function workerCommand(worker: keyof typeof workerArguments): readonly string[] {
  return [process.execPath, workerScript(worker), workerArguments[worker]];
}

/** In every distribution, argv[1] is a script that starts the agent. A bundled worker may also have a smaller one. */
function workerScript(worker: keyof typeof workerArguments): string {
  const own = fileURLToPath(new URL(`${workerArguments[worker]}.cjs`, import.meta.url));
  return existsSync(own) ? own : process.argv[1]!;
}

/** The worker's side: executes the job on stdin, prints the result and exits. */
export async function serveJob<Job>(execute: (job: Job) => Promise<object>): Promise<void> {
  // The agent may have exited while this process was starting.
  const parent = Number(process.argv[3] ?? process.ppid);
  // The agent enforces the timeout, so the worker and the programs in its process group must not outlive it.
  setInterval(() => process.ppid === parent || process.kill(-process.pid, 'SIGKILL'), parentPollMs).unref();
  inheritSymlinkGuard();
  const job = (await json(process.stdin)) as Job & { readonly runAs?: FileOwner };
  if (job.runAs !== undefined) dropPrivileges(job.runAs);
  const result = await execute(job);
  await new Promise((resolve) => process.stdout.write(`${JSON.stringify(result)}\n`, resolve));
  exitNow(0);
}

/** The worker changes its user itself, because that user may be unable to read Node.js or the agent's program. */
function dropPrivileges({ uid, gid }: FileOwner): void {
  process.setgroups!([]);
  process.setgid!(gid);
  process.setuid!(uid);
}

/** The agent's launcher disables the optimizing compiler, without which decoding takes several times as long. */
export function enableOptimizer(): void {
  setFlagsFromString('--opt');
}

type Reply<Result> = { readonly result: Result } | { readonly error: string };

/** A worker that keeps its state between requests, which it serves one at a time. */
export class ResidentWorker<Request extends object, Result> {
  private readonly child: ChildProcess;
  private settle: (reply: Reply<Result>) => void = () => {};

  constructor(name: keyof typeof workerArguments) {
    this.child = spawnChild(process.execPath, [process.argv[1]!, workerArguments[name]], {
      env: workerEnvironment(),
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    })
      .on('message', (reply) => this.settle(reply as Reply<Result>))
      .on('error', ({ message }) => this.settle({ error: `the ${name} worker is not running: ${message}` }))
      .on('exit', (code, signal) =>
        this.settle({ error: `the ${name} worker exited with ${signal ?? code}` }),
      );
  }

  /** After a rejection, the worker must be killed. */
  async request(request: Request, timeoutMs: number): Promise<Result> {
    const timer = setTimeout(() => this.settle({ error: 'the worker timed out' }), timeoutMs);
    const reply = await new Promise<Reply<Result>>((resolve) => {
      this.settle = resolve;
      this.child.send(request);
    }).finally(() => clearTimeout(timer));
    if ('error' in reply) throw new Error(reply.error);
    return reply.result;
  }

  kill(): void {
    this.child.kill('SIGKILL');
    this.settle({ error: 'the worker was stopped' });
  }
}

/** The side of a `ResidentWorker`. It exits with the agent, so the promise never settles. */
export function serveRequests<Request>(execute: (request: Request) => Promise<object>): Promise<never> {
  inheritSymlinkGuard();
  process.on('disconnect', () => exitNow(0));
  process.on('message', (request) => {
    execute(request as Request).then(
      (result) => process.send!({ result }),
      (error: Error) => process.send!({ error: error.message }),
    );
  });
  return new Promise(() => {});
}
