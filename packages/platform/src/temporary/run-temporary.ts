/** Runs a temporary program under either service manager, and lends it the files that it needs. */

import { StallWatchdog } from '../host/process-progress.js';
import { type ProgramResult, runProgram } from '../process/run-program.js';
import { grantPathAccess, type PathAccessGrant } from './grant-path-access.js';
import { mayRunAsRoot } from './root-trust.js';
import { runAsProcess } from './temporary-process.js';
import type { LauncherConfig, TemporaryProgram } from './temporary-program.js';
import { runAsUnit } from './temporary-unit.js';

/**
 * Runs a program to completion. Only an `exited` result comes from the program itself; any other says nothing about its
 * input. Rejects if an unprivileged program leaves anything but files and directories, so the caller can safely use
 * paths in the shared directory afterward.
 */
export async function runTemporaryProgram(
  launcher: LauncherConfig,
  program: TemporaryProgram,
): Promise<ProgramResult> {
  const { user, serviceManager } = launcher;
  const run = serviceManager === 'systemd' ? runAsUnit : runAsProcess;
  const timeout = AbortSignal.timeout(Math.ceil(program.timeoutMs));
  const signal = AbortSignal.any(program.signal === undefined ? [timeout] : [timeout, program.signal]);
  let loan: PathAccessGrant | undefined;
  let result: ProgramResult;
  try {
    if (user !== undefined) loan = await grantPathAccess(program, user, launcher.lendsOnlyFrom);
    result = await run(
      { ...launcher, ...(loan && { user: loan.user }) },
      { ...program, ...(loan?.inputCopy && { input: loan.inputCopy }) },
      signal,
    );
  } catch (error) {
    const { code = 'UNKNOWN', message } = error as NodeJS.ErrnoException;
    result = { kind: 'notStarted', code, message, stdout: '', stderr: '' };
  }
  await loan?.revoke();
  if (result.kind === 'exited' || !timeout.aborted) return result;
  return { kind: 'timedOut', timeoutMs: program.timeoutMs, stdout: result.stdout, stderr: result.stderr };
}

/** Like `runTemporaryProgram`, but also kills the program if it stops making progress. */
export async function runWithStallTimeout(
  launcher: LauncherConfig,
  program: Omit<TemporaryProgram, 'watch'>,
  watch: StallWatchdog = new StallWatchdog(),
): Promise<ProgramResult> {
  const stalled = new AbortController();
  const signal = AbortSignal.any([stalled.signal, program.signal ?? stalled.signal]);
  const run = runTemporaryProgram(launcher, { ...program, watch, signal });
  const result = await watch.during(run, () => stalled.abort());
  if (result.kind === 'exited' || !stalled.signal.aborted) return result;
  return {
    kind: 'timedOut',
    isStalled: true,
    timeoutMs: watch.stallMs,
    stdout: result.stdout,
    stderr: result.stderr,
  };
}

interface VersionQuery {
  readonly binary: string;
  readonly argument: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
}

/**
 * Runs etcd or one of its tools to print its version. The program reads no data, so root runs it directly if it may:
 * that needs no unit, and before an adoption only root may be able to execute it.
 */
export async function runVersionQuery(
  launcher: LauncherConfig,
  { binary, argument, environment, timeoutMs }: VersionQuery,
): Promise<ProgramResult> {
  const hasNoIsolation = launcher.user === undefined && launcher.serviceManager === 'process';
  if (hasNoIsolation || (await mayRunAsRoot(binary)))
    return runProgram(binary, [argument], { timeoutMs, env: environment });
  return runTemporaryProgram(launcher, { binary, args: () => [argument], environment, timeoutMs });
}
