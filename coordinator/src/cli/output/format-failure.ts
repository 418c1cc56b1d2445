/** Formats errors for stderr. */
import { DamagedLockError, FileError } from '@etcd-agent/platform';
import { failureStepLine } from '../../base/advice/next-step.js';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { rerunAdvice } from '../../base/advice/retry.js';
import { shellQuote } from '../../base/advice/shell-quote.js';
import { exitCodes, Failure } from '../../base/failure.js';

/**
 * Returns the exit code and error message. The message says what failed and where, gives the likely cause and suggests
 * a command to run.
 */
export function formatFailure(error: unknown): { readonly text: string; readonly exitCode: number } {
  if (error instanceof FileError) return formatFailure(localFileFailure(error));
  if (!(error instanceof Failure)) return unexpected(error);
  const { what, where, cause, next } = error.parts;
  const lines = [`error: ${what}`];
  for (const nodeAddress of where ?? []) lines.push(`  where: ${nodeAddress}`);
  if (cause !== undefined) lines.push(`  cause: ${cause}`);
  for (const [index, line] of (next ?? '').split('\n').entries()) {
    if (line !== '') lines.push(index === 0 ? failureStepLine(line) : `         ${line}`);
  }
  return { text: `${lines.join('\n')}\n`, exitCode: error.exitCode };
}

// Converts a local file error, such as a full disk, to an ordinary Failure so that it is not reported as a bug.
function localFileFailure(error: FileError): Failure {
  if (error instanceof DamagedLockError) {
    const next = `rm ${shellQuote(error.path)}   # once no other coordinator command is running`;
    return new Failure({ exit: 'failed', what: error.message, next });
  }
  const full = error.code === 'ENOSPC' || error.code === 'EDQUOT';
  const advice = full
    ? refusalAdvice.localDiskFull(error)
    : { next: `check the owner and permissions (ls -ld ${shellQuote(error.path)}), then ${rerunAdvice}` };
  return new Failure({ exit: 'failed', what: error.message, ...advice });
}

function unexpected(error: unknown): { text: string; exitCode: number } {
  const message = error instanceof Error ? error.message : String(error);
  const stack =
    process.env.COORDINATOR_DEBUG !== undefined && error instanceof Error ? `\n${error.stack}` : '';
  const hint =
    stack === ''
      ? `${failureStepLine('run again with COORDINATOR_DEBUG=1 to get a stack trace, and report the bug')}\n`
      : '';
  return { text: `error: ${message}${stack}\n${hint}`, exitCode: exitCodes.failed };
}
