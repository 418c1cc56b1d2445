/** Shows the progress of a call whose duration grows with the database. The agent itself fails a task that stalls. */
import { sizeText } from '@etcd-agent/protocol';
import type { PhaseReport } from '../../base/progress.js';
import { system } from '../../base/system.js';
import type { NodeLink } from './dial-node.js';

const pollMs = 3_000;

export function followTask<T>(link: NodeLink, report: PhaseReport, call: Promise<T>): Promise<T> {
  const finished = new AbortController();
  // An older agent lacks the method, and a lost connection also fails the call.
  showProgress(link, report, finished.signal).catch(() => {});
  return call.finally(() => finished.abort());
}

async function showProgress(link: NodeLink, report: PhaseReport, signal: AbortSignal): Promise<void> {
  for (let shown = ''; ; ) {
    await system.clock.sleep(pollMs, signal);
    const { task, writtenBytes } = await link.call('snapshot.progress', {});
    const text = `${link.nodeAddress.name}: ${task}, ${sizeText(writtenBytes)} written`;
    if (task !== null && text !== shown && !signal.aborted) report.note(text);
    shown = text;
  }
}
