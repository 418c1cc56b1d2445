/**
 * Uses /proc to identify processes. Because the kernel reuses PIDs, each PID is combined with the start time and boot
 * ID. This module does not start processes.
 */
import { existsSync, readFileSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { errnoOf } from '../files/file-error.js';
import { bootSessionId, processStartSeconds } from './processes-macos.js';

const isMacos = process.platform === 'darwin';

/** Identifies a process even if its PID is later reused. JSON-serializable. */
export interface ProcessIdentity {
  readonly pid: number;
  /** Start time in clock ticks since boot (field 22 of /proc/PID/stat). On macOS, this is a Unix timestamp in seconds. */
  readonly startTicks: number;
  /** The kernel's boot ID. If it has changed, the host has rebooted and the process is gone. */
  readonly bootId: string;
}

export type ProcessLookup =
  | { readonly kind: 'running'; readonly identity: ProcessIdentity }
  /** The process does not exist or is a zombie. */
  | { readonly kind: 'gone' };

/** False if this system is not macOS and has no /proc, as in a chroot. */
export function canIdentifyProcesses(): boolean {
  return isMacos || existsSync('/proc/self/stat');
}

/** Returns the identity of the process that currently has this PID. */
export async function processIdentity(pid: number): Promise<ProcessLookup> {
  const started = isMacos ? processStartSeconds(pid) : processStat(pid).then((stat) => stat?.startTicks);
  const [startTicks, bootId] = await Promise.all([started, currentBootId()]);
  return startTicks === undefined
    ? { kind: 'gone' }
    : { kind: 'running', identity: { pid, startTicks, bootId } };
}

/**
 * True if the process is still running and its PID has not been reused. Also true if that cannot be checked for lack of
 * file descriptors or memory, because callers take over the lock or the data of a process that is gone.
 */
export async function isSameProcess(identity: ProcessIdentity): Promise<boolean> {
  return (await compareProcess(identity)) !== 'gone';
}

async function compareProcess({
  pid,
  startTicks,
  bootId,
}: ProcessIdentity): Promise<'same' | 'gone' | 'unknown'> {
  if (bootId !== (await currentBootId())) return 'gone';
  if (isMacos) return (await processStartSeconds(pid)) === startTicks ? 'same' : 'gone';
  return readFile(`/proc/${pid}/stat`, 'utf8').then(
    (text) => (parseProcessStat(text)?.startTicks === startTicks ? 'same' : 'gone'),
    (error: unknown) => (['EMFILE', 'ENFILE', 'ENOMEM'].includes(errnoOf(error)) ? 'unknown' : 'gone'),
  );
}

/**
 * Like `isSameProcess`, for frequent polling of a Linux process that was identified since the last boot. The file
 * involves no disk, and an asynchronous read would take five thread pool calls.
 */
export function isStillRunning({ pid, startTicks }: ProcessIdentity): boolean {
  try {
    return parseProcessStat(readFileSync(`/proc/${pid}/stat`, 'utf8'))?.startTicks === startTicks;
  } catch {
    return false;
  }
}

/**
 * Sends a signal to the process, or returns `gone` if it has exited. Verifies the process identity first, in case the
 * PID has been reused. Throws on other errors, such as EPERM.
 */
export async function signalProcess(
  identity: ProcessIdentity,
  name: NodeJS.Signals,
): Promise<'sent' | 'gone'> {
  const found = await compareProcess(identity);
  if (found === 'gone') return 'gone';
  if (found === 'unknown')
    throw new Error(`cannot identify process ${identity.pid}: out of file descriptors or memory`);
  try {
    process.kill(identity.pid, name);
    return 'sent';
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') {
      return 'gone';
    }
    throw error;
  }
}

/** Finds processes whose arguments include `path` or a path under it. Excludes the current process. */
export async function processesWithArgument(path: string): Promise<ProcessIdentity[]> {
  const found: ProcessIdentity[] = [];
  for (const name of await readdir('/proc')) {
    const pid = Number(name);
    if (!Number.isSafeInteger(pid) || pid === process.pid) continue;
    // Skip processes that exit during the scan.
    const line = await readFile(`/proc/${name}/cmdline`, 'utf8').catch(() => '');
    if (!line.split('\0').some((argument) => argument === path || argument.startsWith(`${path}/`))) continue;
    const lookup = await processIdentity(pid);
    if (lookup.kind === 'running') found.push(lookup.identity);
  }
  return found;
}

let bootId: Promise<string> | undefined;

/** The kernel's boot ID. It is safe to cache because no process survives a reboot. */
export function currentBootId(): Promise<string> {
  bootId ??= isMacos
    ? bootSessionId()
    : readFile('/proc/sys/kernel/random/boot_id', 'utf8').then((text) => text.trim());
  return bootId;
}

export interface ProcessStat {
  readonly sessionId: number;
  readonly startTicks: number;
  /** Whether the process has been suspended by a signal or a debugger. Only SIGKILL can terminate it in that state. */
  readonly frozen: boolean;
}

/** Reads /proc/PID/stat. Returns undefined if the process has exited or is a zombie. */
export async function processStat(pid: number): Promise<ProcessStat | undefined> {
  if (!Number.isSafeInteger(pid) || pid <= 0) {
    return undefined;
  }
  const text = await readFile(`/proc/${pid}/stat`, 'utf8').catch(() => undefined);
  return text === undefined ? undefined : parseProcessStat(text);
}

/**
 * Parses a /proc/PID/stat line. The command name (field 2) may contain spaces and parentheses, so fields are counted
 * from the last `)`.
 */
export function parseProcessStat(text: string): ProcessStat | undefined {
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const [state] = fields;
  // The slice starts at field 3, so field n is at index n - 3.
  const sessionId = Number(fields[6 - 3]);
  const startTicks = Number(fields[22 - 3]);
  if (
    state === 'Z' ||
    state === 'X' ||
    !Number.isSafeInteger(startTicks) ||
    !Number.isSafeInteger(sessionId)
  ) {
    return undefined;
  }
  return { sessionId, startTicks, frozen: state === 'T' || state === 't' };
}

const capIpcLock = 1n << 14n;

/**
 * Returns the process's locked memory limit (RLIMIT_MEMLOCK) in bytes. Returns Infinity if no limit applies or the
 * limit cannot be read.
 */
export async function memlockLimitBytes(pid: number): Promise<number> {
  const read = (name: string) => readFile(`/proc/${pid}/${name}`, 'utf8').catch(() => '');
  const capabilities = BigInt(`0x${/^CapEff:\s+(\w+)/m.exec(await read('status'))?.[1] ?? 0}`);
  const limit = /^Max locked memory\s+(\d+)/m.exec(await read('limits'))?.[1];
  return limit === undefined || (capabilities & capIpcLock) !== 0n ? Number.POSITIVE_INFINITY : Number(limit);
}
