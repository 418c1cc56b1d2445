/** Distinguishes an unresponsive etcd that is loading or compacting from a frozen one. */
import { workMsFor } from '@etcd-agent/etcd';
import { ActivityTracker } from '@etcd-agent/platform';
import type { AgentHost } from '../../../host/agent-host.js';
import { databaseOf } from '../../../member/data/read-database.js';

export const silentWorkText = 'etcd is loading or compacting it';

export class SilentWork {
  private silence:
    | { readonly pid: number; readonly sinceMs: number; readonly tracker: ActivityTracker }
    | undefined;

  constructor(private readonly host: Pick<AgentHost, 'clock' | 'files' | 'machine'>) {}

  /**
   * Whether etcd has made progress within `hangMs`, and since it stopped responding. An endless loop also looks like
   * progress, so the database's size limits how long this lasts.
   * @param pid undefined if etcd responds or is not running
   */
  async isProgressing(pid: number | undefined, dataDir: string, hangMs: number): Promise<boolean> {
    const { clock, files, machine } = this.host;
    const activity = pid === undefined ? undefined : await machine.processActivity(pid);
    const nowMs = clock.monotonicMs();
    if (pid !== this.silence?.pid) this.silence = undefined;
    if (pid === undefined || activity === undefined) return false;
    this.silence ??= { pid, sinceMs: nowMs, tracker: new ActivityTracker() };
    const { tracker, sinceMs } = this.silence;
    tracker.add(activity, nowMs);
    if (nowMs - tracker.progressMs >= hangMs) return false;
    const database = await files.stat(databaseOf(dataDir));
    return database.kind === 'file' && nowMs - sinceMs < workMsFor(database.size);
  }
}
