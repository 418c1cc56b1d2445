/**
 * Handles Ctrl-C during playground startup. The interruption takes effect only between phases, so that the caller can
 * find and stop every process that was started.
 */
import { systemClock } from '@etcd-agent/platform';
import { exitNow } from '@etcd-agent/platform/exit';
import { exitCodes } from '../../base/failure.js';
import type { Progress } from '../../base/progress.js';

/**
 * How long to wait after Ctrl-C for the current startup phase to finish. Only the final phase can exceed this limit,
 * and that phase is safe to abandon because it writes no files.
 */
const settleMsMax = 3_000;

export interface Interruption {
  readonly signal: AbortSignal;
  /** Resolves on the first SIGINT or SIGTERM. */
  readonly happened: Promise<void>;
}

/** Traps the first SIGINT or SIGTERM. A second signal exits at once. */
export function trapInterruptSignals(): Interruption {
  const controller = new AbortController();
  const happened = new Promise<void>((resolve) => {
    controller.signal.addEventListener('abort', () => resolve());
  });
  // The listeners must stay, because a library of the spinner kills the process if it finds only its own.
  for (const name of ['SIGINT', 'SIGTERM'] as const)
    process.on(name, () => {
      if (controller.signal.aborted) exitNow(exitCodes.interrupted);
      controller.abort();
    });
  return { signal: controller.signal, happened };
}

/** Wraps `progress` so that starting a new phase throws if `signal` has been aborted. */
export function abortableProgress(progress: Progress, signal: AbortSignal): Progress {
  return {
    async phase(title, run) {
      signal.throwIfAborted();
      return progress.phase(title, run);
    },
  };
}

/** Waits up to `settleMsMax` for `work` to resolve or reject. */
export async function waitUntilSettled(work: Promise<unknown>): Promise<void> {
  const over = work.then(
    () => {},
    () => {},
  );
  await Promise.race([over, systemClock.sleep(settleMsMax)]);
}
