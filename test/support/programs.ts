/**
 * Runs the two programs under test as users do: from their real entry points, with a clean environment and a timeout.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { resolve } from 'node:path';

/** The checkout, whether this module runs from its source or from test/dist. */
export const repoRoot = import.meta.dirname.replace(/\/test(\/dist)?\/support$/, '');

/** ETCD_AGENT_TEST_ROOT selects the programs of another checkout, such as a copy with a planted bug. */
const programsRoot = process.env.ETCD_AGENT_TEST_ROOT ?? repoRoot;

export const programPaths = {
  coordinator: resolve(programsRoot, 'coordinator/bin/coordinator.js'),
  agent: resolve(programsRoot, 'agent/bin/etcd-agent.js'),
} as const;

/** The default timeout, after which a program is killed so that no test hangs. */
const runMsMax = 180_000;

export interface RunOptions {
  /** Empty by default. */
  readonly stdin?: string;
  /** Added to a minimal environment with PATH and HOME. */
  readonly env?: Readonly<Record<string, string>>;
  readonly timeoutMs?: number;
  readonly cwd?: string;
}

export interface ProgramOutcome {
  /** Null if a signal killed the program. */
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
  readonly tookMs: number;
}

export interface RunningProgram {
  readonly pid: number;
  /** The output so far. */
  stdout(): string;
  stderr(): string;
  /** Calls `listener` with each subsequent complete line of stderr. */
  onLine(listener: (line: string) => void): void;
  kill(signal: NodeJS.Signals): void;
  readonly ended: Promise<ProgramOutcome>;
}

/**
 * Starts a program, using the current Node.js for a `.js` file. `ended` never rejects. Sends SIGKILL after `timeoutMs`.
 */
export function startProgram(
  file: string,
  args: readonly string[],
  options: RunOptions = {},
): RunningProgram {
  const startedAt = performance.now();
  const [command, first] = file.endsWith('.js') ? [process.execPath, [file]] : [file, []];
  const child = spawn(command, [...first, ...args], { env: environment(options.env), cwd: options.cwd });
  const killer = setTimeout(() => child.kill('SIGKILL'), options.timeoutMs ?? runMsMax);
  const output = { stdout: '', stderr: '' };
  const listeners: ((line: string) => void)[] = [];
  let partial = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    output.stdout += chunk;
  });
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
    output.stderr += chunk;
    const lines = (partial + chunk).split('\n');
    partial = lines.pop()!;
    for (const line of lines) for (const listener of listeners) listener(line);
  });
  child.stdin.on('error', () => {});
  child.stdin.end(options.stdin ?? '');
  return {
    pid: child.pid!,
    stdout: () => output.stdout,
    stderr: () => output.stderr,
    onLine: (listener) => void listeners.push(listener),
    kill: (signal) => void child.kill(signal),
    ended: exitOf(child).then(({ code, signal }) => {
      clearTimeout(killer);
      return { code, signal, ...output, tookMs: performance.now() - startedAt };
    }),
  };
}

/** Runs a program until it exits. */
export function runProgram(
  file: string,
  args: readonly string[],
  options: RunOptions = {},
): Promise<ProgramOutcome> {
  return startProgram(file, args, options).ended;
}

/** Formats an outcome for a failure message. */
export function describeOutcome({ code, signal, stdout, stderr, tookMs }: ProgramOutcome): string {
  return `exited with ${signal ?? code} after ${Math.round(tookMs)} ms\n--- stdout\n${stdout}\n--- stderr\n${stderr}`;
}

function exitOf(child: ChildProcess): Promise<{ code: number | null; signal: NodeJS.Signals | null }> {
  return new Promise((resolve) => {
    child.once('error', () => resolve({ code: null, signal: null }));
    child.once('close', (code, signal) => resolve({ code, signal }));
  });
}

/** Makes printed commands start with `coordinator` instead of its path in this checkout. */
const asInstalled = { COORDINATOR_CHECKOUT: '' };

/** Omits the caller's ETCD_*, ETCDCTL_* and COORDINATOR_* variables, so that each test sets its own. */
function environment(more: RunOptions['env'] = {}): NodeJS.ProcessEnv {
  return {
    PATH: process.env.PATH,
    HOME: process.env.HOME,
    LANG: 'C.UTF-8',
    ETCD_AGENT_TEST_COMMAND_LOG: process.env.ETCD_AGENT_TEST_COMMAND_LOG,
    ...asInstalled,
    ...more,
  };
}
