/** Runs a temporary program as a child process, for hosts without systemd. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:fs';
import { type FileHandle, open, realpath } from 'node:fs/promises';
import { pathOnly } from '../files/symlink-guard.js';
import { killProcessGroup, type ProgramResult } from '../process/run-program.js';
import { spawnChild } from '../process/spawn-child.js';
import {
  environmentOf,
  type LauncherConfig,
  lowPriority,
  oomScoreAdjust,
  outputBytesMax,
  type ProcessPriority,
  type TemporaryProgram,
} from './temporary-program.js';

const raiseOomScoreCommand = `{ echo ${oomScoreAdjust} >/proc/self/oom_score_adj; } 2>/dev/null`;
/** $2 is the same binary through a descriptor, for a user who cannot enter its directory, such as /root. */
const selectBinaryCommand = 'binary=$1; test -x "$1" || binary=$2; shift 2';
const setup = `${raiseOomScoreCommand}; ${selectBinaryCommand}`;
const scripts: Readonly<Record<ProcessPriority, string>> = {
  normal: `${setup}; exec "$binary" "$@"`,
  low: `${setup}; ionice -c 2 -n ${lowPriority.ioLevel} -p $$ 2>/dev/null; exec nice -n ${lowPriority.nice} "$binary" "$@"`,
};
/** Kills the process group $1 when stdin closes, which the kernel does even if the caller is killed with SIGKILL. */
const watcherScript = 'read -r line; kill -9 "-$1"';
/** The shell's exit codes for a program that it cannot execute. */
const execFailures: readonly number[] = [126, 127];
const firstSharedDescriptor = 3;

export async function runAsProcess(
  { user, priority }: LauncherConfig,
  program: TemporaryProgram,
  signal: AbortSignal,
): Promise<ProgramResult> {
  const handles: FileHandle[] = [];
  // A path through an inherited descriptor needs no access to the parent directories.
  const share = async (path: string | undefined, flags = constants.O_RDONLY): Promise<string> => {
    if (path === undefined) return '';
    if (user === undefined) return realpath(path);
    handles.push(await open(path, flags));
    return `/proc/self/fd/${firstSharedDescriptor + handles.length - 1}`;
  };
  try {
    const visible = {
      directory: await share(program.directory),
      input: await share(program.input),
    };
    const binaries = [
      program.binary,
      user === undefined ? program.binary : await share(program.binary, pathOnly),
    ];
    const args = program.args(visible);
    const child = spawnChild('/bin/sh', ['-c', scripts[priority], 'sh', ...binaries, ...args], {
      env: { ...environmentOf(program, visible) },
      cwd: '/',
      stdio: ['ignore', 'pipe', 'pipe', ...handles.map(({ fd }) => fd)],
      detached: true,
      ...user?.owner,
    });
    await once(child, 'spawn');
    if (program.watch) program.watch.findPid = async () => child.pid;
    return await supervise(child, program, signal);
  } finally {
    await Promise.all(handles.map((handle) => handle.close()));
  }
}

async function supervise(
  child: ChildProcess,
  { onLaunch }: TemporaryProgram,
  signal: AbortSignal,
): Promise<ProgramResult> {
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    child[name]!.setEncoding('utf8').on('data', (text: string) => {
      output[name] = (output[name] + text).slice(-outputBytesMax);
    });
  onLaunch?.({ pid: async () => child.pid, output: async () => ({ ...output }) });
  const abort = (): void => {
    killProcessGroup(child.pid);
    // A grandchild that left the process group could keep the pipes open indefinitely.
    child.stdout!.destroy();
    child.stderr!.destroy();
  };
  const watcher = spawnChild('/bin/sh', ['-c', watcherScript, 'sh', String(child.pid)], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  }).on('error', abort);
  child.once('exit', () => killProcessGroup(child.pid));
  if (signal.aborted) abort();
  signal.addEventListener('abort', abort);
  const [code, killedBy] = (await once(child, 'close')) as [number, NodeJS.Signals | null];
  signal.removeEventListener('abort', abort);
  watcher.kill('SIGKILL');
  if (killedBy !== null) return { kind: 'signalled', signal: killedBy, ...output };
  if (!execFailures.includes(code)) return { kind: 'exited', code, ...output };
  return { kind: 'notStarted', code: 'ENOEXEC', message: output.stderr.trim().slice(-500), ...output };
}
