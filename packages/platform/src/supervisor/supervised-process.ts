/**
 * Spawns, stops and monitors a detached etcd process. A marker environment variable lets a restarted agent find the
 * process. services-process.ts decides whether etcd should be running.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { type FileHandle, open, readdir, readFile, rename, stat } from 'node:fs/promises';
import { parseEnvFile } from '@etcd-agent/etcd/env-file';
import type { FileOwner, Files } from '../files/files.js';
import { lookupAccount, lookupGroup } from '../host/accounts.js';
import type { Clock } from '../host/clock.js';
import {
  isSameProcess,
  type ProcessIdentity,
  processIdentity,
  processStat,
  signalProcess,
} from '../process/processes.js';
import { minimalEnvironment } from '../process/run-program.js';
import { type EtcdUnit, type ExitCause, ServiceError } from '../services/service-manager.js';
import { recordStartupConfig } from '../services/startup-config.js';

/**
 * The environment variable that identifies a supervised etcd process. It has no ETCD_ prefix, because etcd warns about
 * unrecognized variables with that prefix.
 */
const markerVariable = 'SUPERVISED_ETCD_INSTANCE';
/** If the etcd log exceeds this size when etcd starts, it is renamed with a `.1` suffix. Only one old log is kept. */
const logBytesMax = 16 * 1024 * 1024;

/** A process that has not exited this long after SIGKILL is considered stuck. */
const killGraceMs = 10_000;

/** A running or recently exited process. `ended` resolves on exit and never rejects. */
export interface SupervisedProcess {
  readonly identity: ProcessIdentity;
  readonly ended: Promise<ExitCause>;
}

export type SpawnOutcome =
  | { readonly kind: 'running'; readonly process: SupervisedProcess }
  | { readonly kind: 'ended'; readonly cause: ExitCause };

/**
 * Starts etcd in a new session (setsid) and appends its output to the log file. etcd's environment comes from the
 * environment file; nothing is inherited from the agent. Throws a ServiceError if the environment file is unusable, or
 * if the user or group does not exist.
 */
export async function spawnSupervised(
  files: Files,
  unit: EtcdUnit,
  logFile: string,
  marker: string,
): Promise<SpawnOutcome> {
  const environment = await environmentOf(files, unit);
  const owner = await ownerOf(unit);
  const log = await openLog(logFile);
  await recordStartupConfig(files, unit);
  try {
    const child = spawn(unit.binary, [], {
      detached: true,
      stdio: ['ignore', log?.fd ?? 'ignore', log?.fd ?? 'ignore'],
      cwd: unit.workingDirectory ?? '/',
      env: { ...minimalEnvironment, ...environment, [markerVariable]: marker },
      ...(owner === undefined ? {} : owner),
    });
    const exited = waitForExit(child);
    child.unref();
    const found = child.pid === undefined ? undefined : await processIdentity(child.pid);
    return found?.kind === 'running'
      ? { kind: 'running', process: { identity: found.identity, ended: exited } }
      : { kind: 'ended', cause: await exited };
  } finally {
    await log?.close();
  }
}

/**
 * Monitors an etcd process that a previous agent spawned. Polls until etcd exits or `signal` is aborted. The exit
 * status is not available, because etcd is not our child process.
 */
export function watchAdoptedProcess(
  identity: ProcessIdentity,
  clock: Clock,
  pollMs: number,
  signal: AbortSignal,
): SupervisedProcess {
  const watch = async (): Promise<ExitCause> => {
    while (await isSameProcess(identity)) {
      await clock.sleep(pollMs, signal);
    }
    return { kind: 'unknown' };
  };
  // If polling is aborted, leave the promise pending so that no exit is reported.
  const exited = watch().catch(() => new Promise<ExitCause>(() => undefined));
  return { identity, ended: exited };
}

/**
 * Stops the process as described in `ServiceManager.stop`. Throws a ServiceError if the process is still running after
 * SIGKILL.
 */
export async function stopSupervised(
  supervised: SupervisedProcess,
  deadlineMs: number,
  clock: Clock,
): Promise<void> {
  const { identity } = supervised;
  const listens = deadlineMs > 0 && (await processStat(identity.pid))?.frozen !== true;
  const gracefulSignals = [['SIGTERM', deadlineMs]] as const;
  for (const [name, waitMs] of [...(listens ? gracefulSignals : []), ['SIGKILL', killGraceMs] as const]) {
    if ((await signalProcess(identity, name)) === 'gone' || (await exitsWithin(supervised, waitMs, clock))) {
      return;
    }
  }
  const detail = `process ${identity.pid} did not exit within ${killGraceMs} ms of SIGKILL`;
  throw new ServiceError('stop', detail, true);
}

async function exitsWithin(supervised: SupervisedProcess, waitMs: number, clock: Clock): Promise<boolean> {
  const waiting = new AbortController();
  const late = clock.sleep(waitMs, waiting.signal).then(
    () => false,
    () => false,
  );
  const exited = supervised.ended.then(() => true);
  return Promise.race([exited, late]).finally(() => waiting.abort());
}

/**
 * Finds the etcd process that has `marker` in its environment. Matches only session leaders, and skips processes that
 * the current user cannot inspect.
 */
export async function findProcessByMarker(marker: string): Promise<ProcessIdentity | undefined> {
  const markerEntry = Buffer.from(`${markerVariable}=${marker}\0`);
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name)).map(Number);
  for (const pid of pids) {
    const environment = await readFile(`/proc/${pid}/environ`).catch(() => undefined);
    // etcd's child processes inherit the marker variable. Match only the session leader, which is the process that we
    // spawned.
    if (environment?.includes(markerEntry) && (await processStat(pid))?.sessionId === pid) {
      const found = await processIdentity(pid);
      if (found.kind === 'running') {
        return found.identity;
      }
    }
  }
  return undefined;
}

function waitForExit(child: ChildProcess): Promise<ExitCause> {
  return new Promise((resolve) => {
    child.once('error', (error) => resolve({ kind: 'notStarted', message: error.message }));
    child.once('exit', (code, signal) =>
      resolve(signal !== null ? { kind: 'signalled', signal } : { kind: 'exited', code: code ?? -1 }),
    );
  });
}

async function environmentOf(files: Files, unit: EtcdUnit): Promise<Readonly<Record<string, string>>> {
  let text: string;
  try {
    text = await files.readText(unit.environmentFile);
  } catch (error) {
    throw new ServiceError('start', `${unit.environmentFile} cannot be read`, false, error);
  }
  const { lines, values } = parseEnvFile(text);
  // Such a value has swallowed the following settings, which may include the data directory.
  const unterminated = lines.find((each) => each.kind === 'assignment' && each.value.includes('\n'));
  if (unterminated !== undefined) {
    const where = `${unit.environmentFile} line ${unterminated.line}`;
    throw new ServiceError('start', `${where} has an unterminated quote`, false);
  }
  return Object.fromEntries(values);
}

/**
 * Looks up the UID and GID for the etcd process. Returns undefined if the agent is not root, or if neither a user nor a
 * group is configured. etcd then runs as the current user.
 */
async function ownerOf(unit: EtcdUnit): Promise<FileOwner | undefined> {
  if (process.getuid?.() !== 0 || (unit.user === undefined && unit.group === undefined)) {
    return undefined;
  }
  const user =
    unit.user === undefined ? ({ kind: 'account', uid: 0, gid: 0 } as const) : await lookupAccount(unit.user);
  if (user.kind === 'missing') {
    throw new ServiceError('start', `user ${unit.user} does not exist`, false);
  }
  const group =
    unit.group === undefined ? ({ kind: 'group', gid: user.gid } as const) : await lookupGroup(unit.group);
  if (group.kind === 'missing') {
    throw new ServiceError('start', `group ${unit.group} does not exist`, false);
  }
  return { uid: user.uid, gid: group.gid };
}

/**
 * Opens the etcd log for appending, rotating it first if it is too large. On failure (a full disk, for example),
 * returns undefined instead of throwing, so that etcd can still start.
 */
async function openLog(path: string): Promise<FileHandle | undefined> {
  try {
    const size = await stat(path).then(
      (status) => status.size,
      () => 0,
    );
    if (size > logBytesMax) {
      await rename(path, `${path}.1`);
    }
    return await open(path, 'a', 0o640);
  } catch {
    return undefined;
  }
}
