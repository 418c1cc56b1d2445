/** Measures how long the current repair has gone without progress. */

import { join } from 'node:path';
import { fallBackTo } from '@etcd-agent/platform';
import type { AgentHost } from '../../host/agent-host.js';
import type { ObservedState } from '../plan/observed-state.js';
import { busyEtcdText } from './local/busy-etcd-detector.js';

export class RepairProgress {
  private last = { mark: '', atMs: 0 };

  constructor(private readonly host: Pick<AgentHost, 'files' | 'log'>) {}

  async stalledMs(
    { journal, own, data }: Pick<ObservedState, 'journal' | 'own' | 'data'>,
    dataDir: string,
    nowMs: number,
  ): Promise<number> {
    if (journal === undefined) return 0;
    if (data.busy === busyEtcdText) this.restart(nowMs);
    // While etcd is receiving a snapshot, the only sign of progress is that the data directory grows.
    const bytes = journal.joining
      ? await this.host.files
          .usedBytes(join(dataDir, 'member'))
          .catch(fallBackTo(0, this.host.log, 'cannot measure the data directory'))
      : 0;
    const applied = own.kind === 'answers' ? own.appliedIndex : '';
    const mark = `${journal.stage} ${journal.newId ?? ''} ${applied} ${bytes}`;
    if (mark !== this.last.mark) this.last = { mark, atMs: nowMs };
    return nowMs - this.last.atMs;
  }

  /** Resets the stall timer. Called when a repair step completes or when monitoring resumes after a gap. */
  restart(nowMs: number): void {
    this.last = { mark: '', atMs: nowMs };
  }
}
