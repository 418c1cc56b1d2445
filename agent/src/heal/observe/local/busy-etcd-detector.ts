/** Distinguishes an unresponsive etcd that is loading, copying or compacting its database from a frozen one. */
import { join } from 'node:path';
import { extraTimeoutMsForSize } from '@etcd-agent/etcd';
import { ActivityTracker, FileError, ignoreErrors } from '@etcd-agent/platform';
import type { AgentHost } from '../../../host/agent-host.js';
import { databasePath } from '../../../member/data/read-database.js';

export const busyEtcdText = 'etcd is loading or compacting it';

const temporaryFilePattern = /^db\.tmp|^tmp\d|\.snap\.db$/;

interface FileChange {
  readonly tag: string;
  /** On the monotonic clock. */
  readonly atMs: number;
}

export class BusyEtcdDetector {
  private unresponsivePeriod:
    | { readonly pid: number; readonly sinceMs: number; readonly tracker: ActivityTracker }
    | undefined;
  private temporaryFiles: ReadonlyMap<string, FileChange> = new Map();

  constructor(private readonly host: Pick<AgentHost, 'clock' | 'files' | 'machine'>) {}

  /**
   * Returns the name of the file into which etcd is defragmenting or receiving a database, or '' if there is none. etcd
   * can leave such files behind, so one counts only while it changes, and then for the time needed to sync and load it.
   */
  async activeTemporaryFile(dataDir: string, hangMs: number): Promise<string> {
    const { clock, files } = this.host;
    const directory = join(dataDir, 'member', 'snap');
    const names = (await files.list(directory).catch(ignoreErrors(FileError))) ?? [];
    const changes = new Map<string, FileChange>();
    let active = '';
    for (const name of names.filter((each) => temporaryFilePattern.test(each))) {
      const status = await files.stat(join(directory, name)).catch(ignoreErrors(FileError));
      if (status?.kind !== 'file') continue;
      const nowMs = clock.monotonicMs();
      const wallMs = clock.now().getTime();
      const ageMs = Math.max(0, wallMs - (status.changedMs ?? wallMs));
      const tag = `${status.size} ${status.changedMs}`;
      const known = this.temporaryFiles.get(name);
      // A change between two polls is recent, even if the file system's clock is wrong.
      const atMs = known === undefined ? nowMs - ageMs : nowMs;
      const change = known?.tag === tag ? known : { tag, atMs };
      changes.set(name, change);
      if (nowMs - change.atMs < hangMs + extraTimeoutMsForSize(status.size)) active = name;
    }
    this.temporaryFiles = changes;
    return active;
  }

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
