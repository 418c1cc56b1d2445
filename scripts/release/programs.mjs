// Runs the programs that a release needs.
import { spawn, spawnSync } from 'node:child_process';

/** A failure whose message is enough for the maintainer. */
export class ReleaseError extends Error {}

/**
 * Returns the program's standard output, or throws ReleaseError. Its standard error goes to the terminal.
 * @param {string} program
 * @param {readonly string[]} args
 * @param {import('node:child_process').SpawnSyncOptions} [options]
 * @param {string} [failure] replaces the error's message
 * @returns {string}
 */
export function runProgram(program, args, options = {}, failure = undefined) {
  const { status, signal, stdout, error } = spawnSync(program, args, {
    stdio: ['pipe', 'pipe', 'inherit'],
    ...options,
  });
  if (status === 0) return String(stdout ?? '');
  if (failure !== undefined && status !== null) throw new ReleaseError(failure);
  const cause = error?.message ?? signal ?? `exit code ${status}`;
  throw new ReleaseError(`${program} ${args.join(' ')} failed: ${cause}`);
}

/**
 * Runs a long program on the terminal, or throws ReleaseError. The signal terminates it, and this waits for its exit.
 * @param {string} program
 * @param {readonly string[]} args
 * @param {{ env: NodeJS.ProcessEnv, signal: AbortSignal }} options
 */
export async function runInterruptibly(program, args, options) {
  const child = spawn(program, args, { ...options, stdio: 'inherit' });
  /** @type {string | undefined} */
  let cause;
  child.on('error', (error) => {
    cause = options.signal.aborted ? 'interrupted' : error.message;
  });
  await new Promise((resolve) => child.on('close', resolve));
  if (cause === undefined && child.exitCode === 0) return;
  cause ??= child.signalCode ?? `exit code ${child.exitCode}`;
  throw new ReleaseError(`${program} ${args.join(' ')} failed: ${cause}`);
}
