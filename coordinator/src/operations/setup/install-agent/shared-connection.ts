/**
 * Shares one ssh connection per host among all commands of this process, because firewalls limit the rate of new ones:
 * `ufw limit ssh` refuses the sixth in 30 seconds.
 *
 * The master is our child process. With ControlPersist, it would outlive a killed coordinator, and ssh would discard
 * the errors of a jump host.
 */
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync } from 'node:fs';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import {
  observeUntil,
  type ProgramResult,
  type RunOptions,
  runProgram,
  systemClock,
} from '@etcd-agent/platform';

/**
 * Runs ssh with the arguments after $1. When stdin closes, which happens if ssh or the coordinator exits for any
 * reason, it removes the directory $1 and stops its own process group.
 */
const masterScript = `directory=$1; shift; exec 3<&0
{ read -r line <&3; rm -rf -- "$directory"; kill 0; } >/dev/null 2>&1 &
exec ssh "$@" </dev/null 3<&-`;

/** A socket path has at most 104 bytes, of which our names and ssh's temporary suffix take 47. ssh expands `%`. */
const socketParentPattern = /^\/[\w./-]{1,50}$/;
const socketErrorPattern = /unix_listener|muxserver_listen/;
const pollMs = 10;
const stderrCharsMax = 64 * 1024;

interface Master {
  readonly socket: string;
  /** Set once the master has exited. */
  result: ProgramResult | undefined;
  stop(): void;
}

type SshRunOptions = Required<Pick<RunOptions, 'timeoutMs' | 'env' | 'input' | 'signal'>>;

const masters = new Map<string, Master>();
/** The connections for which the operator's master has no free session, because of sshd's MaxSessions. */
const exhausted = new Set<string>();

/**
 * Runs `ssh CONNECTION COMMAND` over the shared connection, which it opens if necessary. `connection` has the options
 * and the destination. If the server refuses another session, ssh itself opens a separate connection. Never rejects.
 */
export async function runOverSharedConnection(
  connection: readonly string[],
  command: readonly string[],
  options: SshRunOptions,
): Promise<ProgramResult> {
  const run = (...control: string[]): Promise<ProgramResult> =>
    runProgram('ssh', ['-o', 'ControlMaster=no', ...control, ...connection, ...command], options);
  const master = await masterFor(connection, options);
  if (master === undefined) {
    const result = await run();
    if (result.stderr.includes('Session open refused by peer')) exhausted.add(keyOf(connection));
    return result;
  }

  const { timeoutMs, signal } = options;
  const isConnected = await observeUntil(
    async () => existsSync(master.socket),
    (exists) => exists || master.result !== undefined || signal.aborted,
    { clock: systemClock, everyMs: pollMs, untilMs: systemClock.monotonicMs() + timeoutMs },
  );
  if (isConnected) return run('-o', `ControlPath=${master.socket}`);
  if (master.result === undefined) {
    master.stop();
    return { kind: 'timedOut', timeoutMs, stdout: '', stderr: '' };
  }
  return socketErrorPattern.test(master.result.stderr) ? run() : master.result;
}

/** Returns undefined if ssh should connect as the operator has configured it. */
async function masterFor(connection: readonly string[], options: SshRunOptions): Promise<Master | undefined> {
  const key = keyOf(connection);
  const existing = masters.get(key);
  if (existing !== undefined && existsSync(existing.socket)) return existing;
  // The operator's own master comes first, because its login may have needed a password or a second factor.
  const check = await runProgram('ssh', ['-O', 'check', ...connection], { ...options, input: '' });
  if (check.kind !== 'exited' || (check.code === 0 && !exhausted.has(key))) return undefined;
  const directory = createSocketDirectory();
  if (directory === undefined) return undefined;
  const master = startMaster(connection, directory, options.env);
  masters.set(key, master);
  return master;
}

function keyOf(connection: readonly string[]): string {
  return JSON.stringify(connection);
}

/** The directory has mode 0700, because the socket grants access to the host. */
function createSocketDirectory(): string | undefined {
  for (const parent of [process.env.XDG_RUNTIME_DIR ?? '', '/tmp', '/dev/shm']) {
    if (!socketParentPattern.test(parent)) continue;
    try {
      return mkdtempSync(join(parent, 'etcd-agent-ssh.'));
    } catch {
      // The directory is missing, full or read-only.
    }
  }
  return undefined;
}

function startMaster(connection: readonly string[], directory: string, env: SshRunOptions['env']): Master {
  const socket = join(directory, 'socket');
  const control = ['-N', '-o', 'ControlMaster=yes', '-o', 'ControlPersist=no', '-o', `ControlPath=${socket}`];
  const child = spawn('/bin/sh', ['-c', masterScript, 'sh', directory, ...control, ...connection], {
    env,
    stdio: ['pipe', 'ignore', 'pipe'],
    // The script signals its process group, so it must have its own.
    detached: true,
  });
  const master: Master = { socket, result: undefined, stop: () => child.stdin.destroy() };
  let stderr = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr = (stderr + text).slice(-stderrCharsMax);
  });
  child.on('error', ({ code = 'UNKNOWN', message }: NodeJS.ErrnoException) => {
    master.result = { kind: 'notStarted', code, message, stdout: '', stderr };
  });
  child.on('close', (_, signal) => {
    // Even a clean exit means that no command ran, so report the status of ssh's own errors.
    master.result ??=
      signal === null
        ? { kind: 'exited', code: 255, stdout: '', stderr }
        : { kind: 'signalled', signal, stdout: '', stderr };
  });
  // The master must not keep the coordinator from exiting.
  child.unref();
  for (const pipe of [child.stdin, child.stderr]) (pipe as Socket).unref();
  return master;
}
