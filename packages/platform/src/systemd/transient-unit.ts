/**
 * Runs programs as transient systemd units, outside the agent's sandbox. Each unit has a fixed name and command line.
 * The fixed name prevents concurrent runs, and lets a restarted agent find a program that is still running.
 */
import { readFile, rm } from 'node:fs/promises';
import { type Clock, systemClock } from '../host/clock.js';
import {
  describeProgramResult,
  minimalEnvironment,
  type ProgramResult,
  runProgram,
} from '../process/run-program.js';
import { callSystemctl } from './systemctl.js';
import { parseSystemctlShow } from './systemctl-show.js';

const callTimeoutMs = 15_000;
const pollMs = 250;
/** Extra time to wait after the program's timeout expires, so that systemd can kill the program and report the result. */
const graceMs = 120_000;
const tailCharsMax = 1_500;

export interface TransientUnit {
  /** The unit name, which starts with `etcd-agent-` and has no `.service` suffix. */
  readonly name: string;
  /** An absolute program path and its arguments. Must not include input from the network. */
  readonly argv: readonly [string, ...string[]];
  readonly environment?: Readonly<Record<string, string>>;
  /** systemd terminates the program after this long. */
  readonly timeoutMs: number;
  /** The file that receives stdout and stderr. Each run overwrites it. */
  readonly outputFile: string;
}

export type TransientUnitResult =
  | { readonly kind: 'succeeded' }
  /** The run failed. `tail` is the end of the output, and `mayRun` is true if the program may still be running. */
  | { readonly kind: 'failed'; readonly why: string; readonly tail: string; readonly mayRun: boolean };

export interface TransientUnits {
  /** Starts the unit unless it is already running, then waits for it to finish. Never rejects. */
  run(unit: TransientUnit): Promise<TransientUnitResult>;
  /** Waits for the unit to finish or time out. Does not start the unit, and never rejects. */
  waitForEnd(name: string): Promise<void>;
}

export interface TransientUnitOptions {
  readonly clock?: Clock;
  readonly systemctl?: typeof callSystemctl;
  readonly systemdRun?: (args: readonly string[], timeoutMs: number) => Promise<ProgramResult>;
}

/** Implements TransientUnits with systemd-run. Requires root and the system D-Bus. */
export function transientUnits({
  clock = systemClock,
  systemctl = callSystemctl,
  systemdRun = runSystemdRun,
}: TransientUnitOptions = {}): TransientUnits {
  return { run, waitForEnd: settle };

  async function run(unit: TransientUnit): Promise<TransientUnitResult> {
    const service = `${unit.name}.service`;
    const before = await inspectUnit(service);
    // If the unit's state cannot be read, report a failure but do not stop the unit: the program may still be running.
    if (before === undefined)
      return {
        kind: 'failed',
        why: `cannot determine whether ${service} is running`,
        tail: '',
        mayRun: true,
      };
    if (!isInProgress(before)) {
      await forget(service);
      await rm(unit.outputFile, { force: true });
      const started = await systemdRun(systemdRunArguments(unit), callTimeoutMs);
      if (started.kind !== 'exited' || started.code !== 0) {
        const why = describeProgramResult('systemd-run', started);
        return { kind: 'failed', why, tail: '', mayRun: started.kind === 'timedOut' };
      }
    }
    const end = await awaitEnd(unit, service);
    await forget(service);
    return end;
  }

  async function settle(name: string): Promise<void> {
    // This loop needs no deadline, because systemd enforces the unit's timeout.
    for (;;) {
      const shown = await inspectUnit(`${name}.service`);
      if (shown !== undefined && !isInProgress(shown)) break;
      await clock.sleep(pollMs);
    }
    await forget(`${name}.service`);
  }

  async function awaitEnd(unit: TransientUnit, service: string): Promise<TransientUnitResult> {
    const untilMs = clock.monotonicMs() + unit.timeoutMs + graceMs;
    const [program] = unit.argv;
    const failed = async (why: string, mayRun = false): Promise<TransientUnitResult> => {
      return { kind: 'failed', why, tail: await tailOf(unit.outputFile), mayRun };
    };
    for (;;) {
      const shown = await inspectUnit(service);
      switch (shown?.get('ActiveState')) {
        case 'active':
          return { kind: 'succeeded' };
        case 'failed':
          return failed(failureReason(program, shown!));
        case 'inactive':
          if (isInProgress(shown!)) break;
          // The unit disappeared without a result: it was stopped externally, or systemd was re-executed.
          return failed(`${program} was stopped`);
      }
      if (clock.monotonicMs() > untilMs) return failed(`${program} is still running after its timeout`, true);
      await clock.sleep(pollMs);
    }
  }

  /** Reads the unit's state properties. Returns undefined if systemd does not respond. */
  async function inspectUnit(service: string): Promise<ReadonlyMap<string, string> | undefined> {
    const properties = 'ActiveState,Job,Result,ExecMainCode,ExecMainStatus';
    const result = await systemctl(['show', '--no-pager', '-p', properties, service], callTimeoutMs);
    return result.kind === 'exited' && result.code === 0 ? parseSystemctlShow(result.stdout) : undefined;
  }

  /**
   * Unloads a finished unit so that systemd discards its result. Both calls fail harmlessly if the unit is already
   * gone.
   */
  async function forget(service: string): Promise<void> {
    await systemctl(['stop', '--no-ask-password', service], callTimeoutMs);
    await systemctl(['reset-failed', '--no-ask-password', service], callTimeoutMs);
  }
}

/** Builds the systemd-run arguments. Exported so that a test can verify the exact command line. */
export function systemdRunArguments({
  name,
  argv,
  environment,
  timeoutMs,
  outputFile,
}: TransientUnit): string[] {
  return [
    `--unit=${name}`,
    '--no-ask-password',
    '--quiet',
    '--no-block',
    '--service-type=oneshot',
    '--remain-after-exit',
    `--property=TimeoutStartSec=${Math.ceil(timeoutMs / 1000)}`,
    `--property=StandardOutput=file:${outputFile}`,
    `--property=StandardError=file:${outputFile}`,
    ...Object.entries({ ...minimalEnvironment, ...environment }).map(
      ([key, value]) => `--setenv=${key}=${value}`,
    ),
    '--',
    ...argv,
  ];
}

/** True if the program is running or its start job is queued. */
function isInProgress(shown: ReadonlyMap<string, string>): boolean {
  const isQueued = Number(shown.get('Job') ?? 0) > 0;
  return shown.get('ActiveState') === 'activating' || (shown.get('ActiveState') === 'inactive' && isQueued);
}

function failureReason(program: string, shown: ReadonlyMap<string, string>): string {
  const result = shown.get('Result');
  if (result === 'timeout') return `${program} did not finish in time`;
  return result === 'exit-code'
    ? `${program} exited with ${shown.get('ExecMainStatus')}`
    : `${program} failed (${result})`;
}

async function tailOf(path: string): Promise<string> {
  const text = await readFile(path, 'utf8').catch(() => '');
  return text.trim().slice(-tailCharsMax);
}

function runSystemdRun(args: readonly string[], timeoutMs: number): Promise<ProgramResult> {
  return runProgram('systemd-run', args, { timeoutMs, maxBytes: 64 * 1024 });
}
