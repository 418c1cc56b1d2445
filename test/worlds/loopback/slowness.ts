/**
 * Faults that slow down one node of a loopback cluster without stopping it. Each returns a function that undoes it.
 * A fault also ends when its etcd process exits, so a test that fails leaves nothing behind.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isRunning, kill, repoRoot, type TestNode, waitFor } from '../../support/index.js';
import type { NetworkPartitions } from './partitions.js';

/** Ends a fault. Further calls do nothing. */
export type ClearFault = () => Promise<void>;

type Target = Pick<TestNode, 'name' | 'etcdPid'>;

/** How long a starved or suspended etcd may run between two stalls. */
const runMs = 30;

/** Delays each of the system `calls` of the node's etcd by `delayMs`. */
export async function slowDisk(
  node: Target,
  delayMs: number,
  calls: string = 'fdatasync,fsync',
): Promise<ClearFault> {
  const pid = pidOf(node);
  const inject = `inject=${calls}:delay_enter=${delayMs * 1_000}`;
  const args = ['-f', '-p', `${pid}`, '-o', '/dev/null', '-e', `trace=${calls}`, '-e', inject];
  const { command, env } = straceCommand();
  const tracer = spawn(command, args, { env, stdio: ['ignore', 'ignore', 'pipe'] });
  let output = '';
  tracer.stderr.on('data', (chunk) => {
    output += chunk;
  });
  const closed = once(tracer, 'close');
  const undo = undoOnExit(pid, async () => {
    // The kernel detaches and resumes the threads, including one that is being delayed.
    tracer.kill('SIGKILL');
    await closed;
  });
  await waitFor(`strace to attach to etcd on ${node.name}`, () => {
    if (tracer.exitCode !== null) throw new Error(`strace exited: ${output}`);
    return output.includes('attached');
  });
  return undo;
}

/**
 * Starves the node's etcd of CPU. It shares a small cgroup quota with a busy loop, so it is runnable but throttled for
 * about `stallMs` (at most 970) at a time, however little CPU it needs.
 */
export async function starveCpu(node: Target, stallMs = 400): Promise<ClearFault> {
  const pid = pidOf(node);
  const group = join(cpuHierarchy, `etcd-agent-test-${pid}`);
  const original = join(cpuHierarchy, cpuGroupOf(pid));
  const quotaUs = runMs * 1_000;
  const periodUs = (runMs + stallMs) * 1_000;
  mkdirSync(group);
  // The shell cleans up when its input closes, which also happens if the test runner is killed.
  const script = `
    nice -n 19 sh -c 'echo $$ > "$0/cgroup.procs" && while :; do :; done' "$1" &
    trap '' INT TERM
    read _
    kill -KILL $!; wait
    echo "$3" > "$2/cgroup.procs"
    for attempt in 1 2 3 4 5; do rmdir "$1" && break; sleep 1; done`;
  const shell = spawn('sh', ['-c', script, 'sh', group, original, `${pid}`], {
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  const closed = once(shell, 'close');
  const undo = undoOnExit(pid, async () => {
    shell.stdin.end();
    await closed;
  });
  if (isCgroupV1) {
    writeFileSync(join(group, 'cpu.cfs_period_us'), `${periodUs}`);
    writeFileSync(join(group, 'cpu.cfs_quota_us'), `${quotaUs}`);
  } else writeFileSync(join(group, 'cpu.max'), `${quotaUs} ${periodUs}`);
  writeFileSync(join(group, 'cgroup.procs'), `${pid}`);
  return undo;
}

/** Repeatedly suspends the node's etcd for `stallMs`. Unlike starvation, this leaves no trace in the scheduler's counters. */
export async function suspendRepeatedly(node: Target, stallMs = 400): Promise<ClearFault> {
  const pid = pidOf(node);
  let timer: NodeJS.Timeout;
  const suspend = () => {
    kill(pid, 'SIGSTOP');
    timer = setTimeout(resume, stallMs);
  };
  const resume = () => {
    kill(pid, 'SIGCONT');
    timer = setTimeout(suspend, runMs);
  };
  suspend();
  return undoOnExit(pid, async () => {
    clearTimeout(timer);
    kill(pid, 'SIGCONT');
  });
}

/** Adds `roundTripMs` to all traffic between the node and any other node or client, half in each direction. */
export async function slowLink(
  network: NetworkPartitions,
  node: TestNode,
  roundTripMs: number,
): Promise<ClearFault> {
  network.delay(node, roundTripMs / 2);
  return async () => network.delay(node, 0);
}

/** Calls `skip` if this user cannot inject the fault: tracing another process and creating a cgroup may need root. */
export function skipUnlessPermitted(fault: 'slowDisk' | 'starve', skip: (why: string) => never): void {
  const why = fault === 'slowDisk' ? whyNoTracing() : whyNoCpuQuota();
  if (why !== undefined) skip(why);
}

function whyNoTracing(): string | undefined {
  const { command, env } = straceCommand();
  if (spawnSync(command, ['-V'], { env }).status !== 0) return 'a slow disk needs strace';
  const scope = '/proc/sys/kernel/yama/ptrace_scope';
  const isRestricted = existsSync(scope) && readFileSync(scope, 'utf8').trim() !== '0';
  return isRestricted && process.getuid?.() !== 0 ? `a slow disk needs root, or 0 in ${scope}` : undefined;
}

function whyNoCpuQuota(): string | undefined {
  const group = join(cpuHierarchy, `etcd-agent-test-${process.pid}`);
  try {
    mkdirSync(group);
    const hasQuota = existsSync(join(group, isCgroupV1 ? 'cpu.cfs_quota_us' : 'cpu.max'));
    rmdirSync(group);
    return hasQuota ? undefined : `CPU starvation needs the cpu controller in ${cpuHierarchy}`;
  } catch (error) {
    return `CPU starvation needs root, to create a cgroup: ${error}`;
  }
}

const isCgroupV1 = existsSync('/sys/fs/cgroup/cpu/cpu.cfs_quota_us');
const cpuHierarchy = isCgroupV1 ? '/sys/fs/cgroup/cpu' : '/sys/fs/cgroup';

function cpuGroupOf(pid: number): string {
  const line = isCgroupV1 ? /^\d+:(?:\w+,)*cpu(?:,\w+)*:(.*)$/m : /^0::(.*)$/m;
  return line.exec(readFileSync(`/proc/${pid}/cgroup`, 'utf8'))?.[1] ?? '/';
}

/** The strace that the setup script unpacked, or else the installed one. */
function straceCommand(): { command: string; env: NodeJS.ProcessEnv } {
  const usr = join(repoRoot, '.cache', 'strace', 'usr');
  if (!existsSync(usr)) return { command: 'strace', env: process.env };
  const lib = join(usr, 'lib');
  const libraries = existsSync(lib) ? readdirSync(lib).map((triplet) => join(lib, triplet)) : [];
  const env = { ...process.env, LD_LIBRARY_PATH: libraries.join(':') };
  return { command: join(usr, 'bin', 'strace'), env };
}

function pidOf(node: Target): number {
  const pid = node.etcdPid();
  if (pid === undefined) throw new Error(`etcd is not running on ${node.name}`);
  return pid;
}

/** Runs `undo` once: when the returned function is called, or when the process exits. */
function undoOnExit(pid: number, undo: ClearFault): ClearFault {
  let undone: Promise<void> | undefined;
  const undoOnce = () => {
    clearInterval(timer);
    undone ??= undo();
    return undone;
  };
  const timer = setInterval(() => void (isRunning(pid) || undoOnce()), 500).unref();
  return undoOnce;
}
