/**
 * Reads the logs of a unit's most recent runs (systemd invocations) from the journal. Each run is queried separately,
 * so a run with a lot of output cannot hide the last lines of an earlier one. Logs of finished runs are cached.
 */

import { textTail, withoutGoStacks } from '../log/log-tail.js';
import {
  describeProgramResult,
  minimalEnvironment,
  type ProgramResult,
  runProgram,
} from '../process/run-program.js';
import { type JournalEntry, orderByInvocation, parseJournalEntries } from './journal-lines.js';

export type Journalctl = (args: readonly string[], timeoutMs: number) => Promise<ProgramResult>;

const callTimeoutMs = 10_000;
/**
 * Number of recent unit invocations whose logs are read. This allows for the three consecutive crashes that trigger a
 * repair, the current invocation, and one start that systemd skipped because of an unmet condition.
 */
const runsMax = 5;
/** Maximum number of systemd's own messages to read. systemd logs about eight per unit invocation. */
const systemdLines = 80;
/**
 * Maximum number of log lines to read per unit invocation. This is enough for 1,000 goroutine stacks of about 15 lines
 * each.
 */
const runLines = 20_000;
/** Output limit for journalctl, enough for `runLines` entries of about 500 bytes each. Much longer lines are rare. */
const journalBytesMax = 32 * 1024 * 1024;

export class UnitJournal {
  /** Cached entries of finished runs, keyed by invocation ID. */
  private finishedRuns = new Map<string, readonly JournalEntry[]>();

  constructor(
    private readonly unit: string,
    private readonly journalctl: Journalctl,
  ) {}

  /**
   * Returns the logs of the unit's most recent runs, oldest first, without Go stack traces. Keeps only the end of each
   * run's log, so that one run cannot use up all of `bytesMax`. Throws if the journal cannot be read.
   */
  async lastRuns(bytesMax: number): Promise<string> {
    const own = await this.read(['_PID=1'], systemdLines);
    const runs = [...new Set(own.flatMap(({ run }) => run ?? []))].slice(-runsMax);
    if (runs.length === 0) return textOf(await this.read([], runLines), bytesMax);
    const printed = new Map<string, readonly JournalEntry[]>();
    for (const run of runs)
      printed.set(
        run,
        this.finishedRuns.get(run) ?? (await this.read([`_SYSTEMD_INVOCATION_ID=${run}`], runLines)),
      );
    // Do not cache the log of the unit's latest run, because the last lines may arrive after systemd has logged the
    // exit.
    this.finishedRuns = new Map([...printed].slice(0, -1));
    const shareBytes = Math.floor(bytesMax / runs.length);
    return runs
      .map((run) => textOf([...own.filter((entry) => entry.run === run), ...printed.get(run)!], shareBytes))
      .join('');
  }

  private async read(matches: readonly string[], lines: number): Promise<readonly JournalEntry[]> {
    const args = ['-u', this.unit, ...matches, ...format, '-n', String(lines)];
    const result = await this.journalctl(args, callTimeoutMs);
    if (result.kind !== 'exited' || result.code !== 0)
      throw new Error(describeProgramResult('journalctl', result));
    return withoutGoStacks(parseJournalEntries(result.stdout), ({ text }) => text);
  }
}

function textOf(entries: readonly JournalEntry[], bytesMax: number): string {
  const text = orderByInvocation(entries)
    .map((entry) => `${entry.text}\n`)
    .join('');
  return textTail(Buffer.from(text), bytesMax);
}

/** Output options for journalctl. `--all` keeps it from omitting long fields. */
const format = [
  ...['-o', 'json', '--all', '--no-pager', '--quiet'],
  '--output-fields=MESSAGE,INVOCATION_ID,_SYSTEMD_INVOCATION_ID,_TRANSPORT,_PID',
];

/** Returns the log of the unit's most recent runs. Throws if the journal cannot be read. */
export function readUnitLog(unit: string, bytesMax: number): Promise<string> {
  return new UnitJournal(unit, callJournalctl).lastRuns(bytesMax);
}

/**
 * Returns the unit's log lines since `sinceMs`, oldest first. If they exceed `bytesMax` or the time runs out, returns the
 * newest ones and sets `partial`. Throws if the journal cannot be read.
 */
export async function recentUnitLines(
  unit: string,
  sinceMs: number,
  { bytesMax, timeoutMs = 6 * callTimeoutMs }: { readonly bytesMax: number; readonly timeoutMs?: number },
  run = runProgram,
): Promise<{ readonly lines: readonly string[]; readonly partial: boolean }> {
  const since = `--since=@${Math.floor(sinceMs / 1000)}`;
  const args = ['-u', unit, since, '--reverse', '-o', 'cat', '--all', '--no-pager', '--quiet'];
  const result = await run('journalctl', args, {
    timeoutMs,
    maxBytes: bytesMax,
    sharesGroup: true,
  });
  const partial = result.kind === 'tooMuchOutput' || (result.kind === 'timedOut' && result.stdout !== '');
  if (!partial && (result.kind !== 'exited' || result.code !== 0))
    throw new Error(describeProgramResult('journalctl', { ...result, stdout: '' }));
  return { lines: result.stdout.split('\n').reverse(), partial };
}

/**
 * Returns systemd's result, such as `watchdog` or `oom-kill`, for each of the unit's failures since `sinceMs`, oldest
 * first. Throws if the journal cannot be read.
 */
export async function recentUnitFailures(
  unit: string,
  sinceMs: number,
  journalctl: Journalctl = callJournalctl,
): Promise<string[]> {
  const since = `--since=@${Math.floor(sinceMs / 1000)}`;
  const args = [`UNIT=${unit}`, '_PID=1', since, '-o', 'cat', '--no-pager', '--quiet'];
  const result = await journalctl(args, callTimeoutMs);
  if (result.kind !== 'exited' || result.code !== 0)
    throw new Error(describeProgramResult('journalctl', { ...result, stdout: '' }));
  return result.stdout
    .split('\n')
    .flatMap((line) => /: Failed with result '([a-z-]+)'/.exec(line)?.[1] ?? []);
}

export function callJournalctl(args: readonly string[], timeoutMs: number): Promise<ProgramResult> {
  return runProgram('journalctl', args, { timeoutMs, maxBytes: journalBytesMax, env: minimalEnvironment });
}
