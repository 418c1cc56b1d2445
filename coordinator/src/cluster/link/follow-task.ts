/** Shows the progress of a call whose duration grows with the database. The agent itself fails a task that stalls. */
import { formatBytes, LinkError } from '@etcd-agent/protocol';
import type { PhaseReporter } from '../../base/progress.js';
import { system } from '../../base/system.js';
import type { NodeLink } from './dial-node.js';

const pollMs = 3_000;
/** An agent that cannot measure its files has a hung disk, and cannot fail the task either. */
const measureMsMax = 180_000;

export function followTaskProgress<T>(link: NodeLink, report: PhaseReporter, call: Promise<T>): Promise<T> {
  const finished = new AbortController();
  const stalled = showProgress(link, report, finished.signal).catch((error: unknown) => {
    if (error instanceof LinkError && error.kind === 'timeout') throw error;
    // Progress is optional, and a failure to reconnect also fails the call.
    return call;
  });
  return Promise.race([call, stalled]).finally(() => finished.abort());
}

async function showProgress(link: NodeLink, report: PhaseReporter, signal: AbortSignal): Promise<never> {
  for (let shown = ''; ;) {
    await system.clock.sleep(pollMs, signal);
    const { task, writtenBytes } = await link.call('snapshot.progress', {}, measureMsMax);
    const text = `${link.nodeAddress.name}: ${task}, ${formatBytes(writtenBytes)} written`;
    if (task !== null && text !== shown && !signal.aborted) report.note(text);
    shown = text;
  }
}
