/**
 * Finds the processes of a test by its directory in their command line or environment. Unlike a list of PIDs, this also
 * finds an orphaned etcd.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { sleep, waitFor } from './wait.js';

export interface ProcessView {
  readonly pid: number;
  /** Command line, joined by spaces. */
  readonly command: string;
  /** ETCD_DATA_DIR in the process's environment. */
  readonly dataDir: string | undefined;
}

/** Lists the running processes that mention `dir`, excluding zombies and this process. */
export function processesUsingDir(dir: string): ProcessView[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid)
    .flatMap((name) => {
      const command = readProc(name, 'cmdline').replaceAll('\0', ' ').trim();
      const environment = readProc(name, 'environ').split('\0');
      // Do not match a longer name that only starts with `dir`.
      const names = (text: string) =>
        text
          .split(dir)
          .slice(1)
          .some((after) => !/^[\w.-]/.test(after));
      if (!(names(command) || environment.some(names)) || !isRunning(Number(name))) return [];
      const dataDir = environment.find((each) => each.startsWith('ETCD_DATA_DIR='))?.slice(14);
      return [{ pid: Number(name), command, dataDir }];
    });
}

/** Lists the running processes with this ETCD_DATA_DIR. Tests poll it, so it reads only one file per process. */
export function pidsWithDataDir(dataDir: string): number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && readProc(name, 'environ').includes(`ETCD_DATA_DIR=${dataDir}\0`))
    .map(Number)
    .filter(isRunning);
}

/**
 * False for a zombie, which has exited but has not been reaped. True if the main thread is a zombie while other threads
 * are still exiting, because the process may still hold its ports.
 */
export function isRunning(pid: number): boolean {
  const stat = readProc(String(pid), 'stat');
  if (stat === '') return false;
  return !/^\S+ \(.*\) [ZX]/s.test(stat) || threadsOf(pid).length > 1;
}

function threadsOf(pid: number): string[] {
  try {
    return readdirSync(`/proc/${pid}/task`);
  } catch {
    return [];
  }
}

export function kill(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

/** Sends SIGKILL and waits for the process to exit. */
export async function killAndWait(pid: number): Promise<void> {
  kill(pid, 'SIGKILL');
  await waitFor(`process ${pid} to exit`, () => !isRunning(pid), 10_000, 5);
}

/** Sends SIGSTOP and waits for every thread to stop. A thread first completes the write that it has begun. */
export async function suspendAndWait(pid: number): Promise<void> {
  kill(pid, 'SIGSTOP');
  const isActive = (thread: string) =>
    /^\S+ \(.*\) [RSD]/s.test(readProc(String(pid), `task/${thread}/stat`));
  await waitFor(`process ${pid} to stop`, () => !threadsOf(pid).some(isActive), 10_000, 1);
}

/** Kills every process that mentions `dir`, and waits for all to exit. Throws if one survives. */
export async function killProcessesUsingDir(dir: string): Promise<void> {
  // A process that is writing to a slow disk exits only after the write completes.
  for (const endMs = performance.now() + 30_000; performance.now() < endMs;) {
    const left = processesUsingDir(dir);
    if (left.length === 0) return;
    // Kill the agents first, or they would restart etcd.
    const agents = left.filter(({ dataDir }) => dataDir === undefined);
    // An agent's workers do not mention `dir`, and would keep writing there until they notice its exit.
    for (const { pid } of agents) kill(pid, 'SIGSTOP');
    const workers = agents.flatMap(({ pid }) => childrenOf(pid));
    for (const { pid } of agents.length > 0 ? agents : left) kill(pid, 'SIGKILL');
    for (const pid of workers) kill(pid, 'SIGKILL');
    await sleep(20);
  }
  throw new Error(
    `still running: ${processesUsingDir(dir)
      .map(({ pid, command }) => `${pid} ${command}`)
      .join('; ')}`,
  );
}

/** Synchronous variant for exit handlers. */
export function killProcessesUsingDirSync(dir: string): void {
  for (let round = 0; round < 5; round += 1)
    for (const { pid } of processesUsingDir(dir)) kill(pid, 'SIGKILL');
}

function childrenOf(pid: number): number[] {
  return readProc(String(pid), `task/${pid}/children`).split(' ').filter(Boolean).map(Number);
}

function readProc(pid: string, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8');
  } catch {
    return '';
  }
}
