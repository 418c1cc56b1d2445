/** Reports that the agent's previous processes failed repeatedly, which systemd's automatic restarts would hide. */
import type { Clock, Logger } from '@etcd-agent/platform';
import { formatDuration } from '@etcd-agent/protocol';

export const agentUnitName = 'etcd-agent.service';

/** How far back failures count, and how long they are reported. The watchdog ends a stalled agent in six minutes. */
const windowMs = 30 * 60_000;
/** A single failure from which the agent has recovered needs no attention. */
const failuresMin = 2;

/**
 * Returns a function that describes the failures before this process started, or returns undefined if there is nothing
 * to report. The journal is read on demand, so that it does not delay the start of etcd.
 */
export function ownFailureReader(
  { clock, log }: { readonly clock: Clock; readonly log: Pick<Logger, 'debug'> },
  readFailures: (unit: string, sinceMs: number) => Promise<readonly string[]>,
): () => Promise<string | undefined> {
  const startedMs = clock.monotonicMs();
  let results: readonly string[] | undefined;
  return async () => {
    const upMs = clock.monotonicMs() - startedMs;
    if (upMs > windowMs) return undefined;
    try {
      results ??= await readFailures(agentUnitName, clock.now().getTime() - upMs - windowMs);
    } catch (error) {
      log.debug({ err: error }, "cannot read the agent's journal");
      return undefined;
    }
    if (results.length < failuresMin) return undefined;
    const causes = [...new Set(results)].join(', ');
    return `the agent failed ${results.length} times in the ${formatDuration(windowMs)} before its last start (${causes})`;
  };
}
