/** Distinguishes an unresponsive etcd that is loading or compacting from a frozen one. */
import { extraTimeoutMsForSize } from '@etcd-agent/etcd';
import { ActivityTracker } from '@etcd-agent/platform';
import type { AgentHost } from '../../../host/agent-host.js';
import { databasePath } from '../../../member/data/read-database.js';

export const busyEtcdText = 'etcd is loading or compacting it';

export class BusyEtcdDetector {
  private unresponsivePeriod:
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
    if (pid !== this.unresponsivePeriod?.pid) this.unresponsivePeriod = undefined;
    if (pid === undefined || activity === undefined) return false;
    this.unresponsivePeriod ??= { pid, sinceMs: nowMs, tracker: new ActivityTracker() };
    const { tracker, sinceMs } = this.unresponsivePeriod;
    tracker.add(activity, nowMs);
    if (nowMs - tracker.progressMs >= hangMs) return false;
    const database = await files.stat(databasePath(dataDir));
    return database.kind === 'file' && nowMs - sinceMs < extraTimeoutMsForSize(database.size);
  }
}
