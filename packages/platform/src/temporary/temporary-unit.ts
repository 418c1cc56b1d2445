/**
 * Runs a temporary program in its own systemd unit, because the agent's sandbox cannot switch users. It uses a unit
 * file under /run, in which older systemd versions ignore the settings that they lack; systemd-run would reject them.
 */

import { randomBytes } from 'node:crypto';
import { mkdir, realpath, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { linuxFiles as files } from '../files/linux-files.js';
import { processesWithArgument } from '../process/processes.js';
import { describeProgramResult, type ProgramResult } from '../process/run-program.js';
import { callSystemctl, reloadTimeoutMs, Systemctl } from '../systemd/systemctl.js';
import { type LauncherConfig, outputBytesMax, type TemporaryProgram } from './temporary-program.js';
import {
  parseExitStatus,
  renderTemporaryUnit,
  runtimeUnitPath,
  type TemporaryUnitPaths,
  temporaryUnitPaths,
} from './temporary-unit-file.js';

/** The caller's PID follows the prefix. etcd-agent.service stops all such units when the agent exits. */
const prefix = 'etcd-temporary-';
const pollMs = 100;
/** /run is a small tmpfs, so an output file is emptied when it occupies this many 512-byte blocks (4 MiB). */
const outputBlocksMax = 8 * 1024;
/** systemd detects new unit files by their directory's mtime, so it can miss the second of two in one clock tick. */
const startsMax = 3;
const unitNotFoundCode = 5;

export async function runAsUnit(
  launcher: LauncherConfig,
  program: TemporaryProgram,
  signal: AbortSignal,
): Promise<ProgramResult> {
  const name = `${prefix}${process.pid}-${randomBytes(4).toString('hex')}`;
  const paths = temporaryUnitPaths(launcher.runDir, name);
  const resolved: TemporaryProgram = {
    ...program,
    ...(program.directory !== undefined && { directory: await realpath(program.directory) }),
    ...(program.input !== undefined && { input: await realpath(program.input) }),
  };
  const text = renderTemporaryUnit(name, launcher, resolved, Object.keys(process.env));
  if (program.watch)
    program.watch.findPid = async () =>
      (await processesWithArgument(`--data-dir=${paths.directory}`))[0]?.pid;
  try {
    await createFiles(paths);
    program.onLaunch?.({ pid: () => mainPid(name), output: () => readOutput(paths) });
    const job = await supervise(name, paths, startUnit(name, text, program.timeoutMs), signal);
    // If systemctl was killed or its job was canceled, the program may still be running.
    if (job.kind !== 'exited' || job.code !== 0) await removeRuntimeUnit(name);
    const output = await readOutput(paths);
    const result = parseExitStatus(await files.readText(paths.status), output);
    const message = `${name}.service recorded no exit status (${describeProgramResult('systemctl start', job)})`;
    return result ?? { kind: 'notStarted', code: 'UNKNOWN', message, ...output };
  } finally {
    await rm(runtimeUnitPath(name), { force: true });
    await files.removeTree(paths.root);
  }
}

/** Stops the units of callers that no longer exist, such as a killed worker, and removes their files. */
export async function removeAbandonedUnits(runDir: string): Promise<void> {
  if (!(await files.exists(runDir))) return;
  for (const name of await files.list(runDir)) {
    if (!name.startsWith(prefix)) continue;
    const caller = Number.parseInt(name.slice(prefix.length), 10);
    if (await files.exists(`/proc/${caller}`)) continue;
    await removeRuntimeUnit(name);
    await files.removeTree(temporaryUnitPaths(runDir, name).root);
  }
}

/** Stops the unit and removes its unit file. Safe to call more than once. */
async function removeRuntimeUnit(name: string): Promise<void> {
  await callSystemctl(['stop', '--no-ask-password', `${name}.service`], reloadTimeoutMs);
  await files.remove(runtimeUnitPath(name));
}

async function mainPid(name: string): Promise<number | undefined> {
  const shown = await new Systemctl(`${name}.service`, callSystemctl).show(['MainPID']);
  if (typeof shown === 'string') return undefined;
  return Number(shown.get('MainPID')) || undefined;
}

async function createFiles({
  root,
  directory,
  input,
  stdout,
  stderr,
  status,
}: TemporaryUnitPaths): Promise<void> {
  // This also creates a missing `runDir` that every user can enter, whatever the umask.
  await files.makeDirectory(root, { mode: 0o755 });
  await mkdir(directory);
  for (const path of [input, stdout, stderr, status]) await writeFile(path, '', { mode: 0o600 });
}

/** Resolves when the program exits, because `systemctl start` waits for a oneshot unit. */
async function startUnit(name: string, text: string, timeoutMs: number): Promise<ProgramResult> {
  for (let starts = 1; ; starts += 1) {
    await files.writeAtomic(runtimeUnitPath(name), text, { mode: 0o644, volatile: true });
    const job = await callSystemctl(
      ['start', '--no-ask-password', `${name}.service`],
      timeoutMs + reloadTimeoutMs,
    );
    if (job.kind !== 'exited' || job.code !== unitNotFoundCode || starts === startsMax) return job;
  }
}

async function supervise(
  name: string,
  { stdout, stderr }: TemporaryUnitPaths,
  job: Promise<ProgramResult>,
  signal: AbortSignal,
): Promise<ProgramResult> {
  const finished = new AbortController();
  const finish = (): void => finished.abort();
  job.then(finish, finish);
  while (!finished.signal.aborted) {
    // The stop is repeated, because it has no effect if it reaches systemd before the start.
    if (signal.aborted) await removeRuntimeUnit(name);
    await Promise.allSettled([limitOutput(stdout), limitOutput(stderr)]);
    await sleep(pollMs, undefined, { signal: finished.signal }).catch(() => {});
  }
  return job;
}

async function limitOutput(path: string): Promise<void> {
  if ((await stat(path)).blocks > outputBlocksMax) await truncate(path);
}

async function readOutput(paths: TemporaryUnitPaths): Promise<Pick<ProgramResult, 'stdout' | 'stderr'>> {
  return { stdout: await tailOf(paths.stdout), stderr: await tailOf(paths.stderr) };
}

async function tailOf(path: string): Promise<string> {
  const { size } = await stat(path);
  const tail = await files.readRange(path, Math.max(0, size - outputBytesMax), outputBytesMax);
  // The program keeps its offset when the file is emptied, which leaves a hole.
  return Buffer.from(tail).toString('utf8').replaceAll('\0', '');
}
