/**
 * Parses the tail of the etcd log to determine why etcd exited. The result drives automatic repairs, so only known
 * fatal messages are matched. Warnings that a healthy member might log are ignored.
 *
 * Callers must pass enough of the log to include the fatal message, which may be followed by a goroutine dump of tens
 * of kilobytes.
 */

import type { ExitCause } from './exit-patterns.js';
import { exitPatterns } from './exit-patterns.js';
import { envLoggingStage, parseLogLine } from './log-lines.js';

export type ProcessExit =
  /** The log shows no exit for the most recent etcd process, so it is either still running or was killed. */
  | { readonly kind: 'running'; readonly text: string }
  /** etcd exited with an unrecognized message, or without any message (for example, after SIGKILL or a power failure). */
  | { readonly kind: 'unknown'; readonly text: string }
  /** etcd exited for a recognized reason. `text` is its log message without the timestamp and source location. */
  | { readonly kind: 'known'; readonly code: ExitCause; readonly text: string };

/**
 * Splits the log into runs, one per etcd start, and classifies how each run ended. Runs are returned oldest first. The
 * start of the first run may be missing from the log. An empty log yields no runs.
 */
export function classifyExits(logTail: string): { readonly runs: readonly ProcessExit[] } {
  const runs = splitRuns(logTail);
  return { runs: runs.map((run, at) => classifyRun(run, at === runs.length - 1)) };
}

interface Run {
  /** All messages logged by this etcd process. */
  readonly texts: string[];
  /** The fatal messages, in order. There can be several because one panic often triggers another. */
  readonly lastWords: string[];
  stage: number;
  ended: boolean;
}

function splitRuns(logTail: string): Run[] {
  const runs: Run[] = [];
  let run: Run | undefined;
  for (const line of logTail.split('\n')) {
    if (line.trim() === '') continue;
    const { text, last, ended, stage } = parseLogLine(line.trimEnd());
    if (run === undefined || startsNewRun(run, stage)) {
      run = { texts: [], lastWords: [], stage: 0, ended: false };
      runs.push(run);
    }
    run.stage = Math.max(run.stage, stage);
    run.ended ||= ended;
    if (last) run.lastWords.push(text);
    run.texts.push(text);
  }
  return runs;
}

/**
 * Whether a log line indicates that etcd has restarted. etcd logs its startup messages in a fixed order, so it has
 * restarted if that sequence begins again or if a startup message follows a fatal error.
 */
function startsNewRun(run: Run, stage: number): boolean {
  if (stage === 0) return false;
  if (run.lastWords.length > 0 || run.ended || stage < run.stage) return true;
  return stage === run.stage && stage !== envLoggingStage;
}

function classifyRun({ texts, lastWords, ended }: Run, newest: boolean): ProcessExit {
  for (const { code, pattern, where } of exitPatterns) {
    if (where === 'anyIfFatal' && lastWords.length === 0) continue;
    const text = (where === 'last' ? lastWords : texts).find((each) => pattern.test(each));
    if (text !== undefined) return { kind: 'known', code, text };
  }
  const [words] = lastWords;
  if (words !== undefined) return { kind: 'unknown', text: words };
  return { kind: newest && !ended ? 'running' : 'unknown', text: texts.at(-1) ?? '' };
}
