/** Assembles the components that take, check, upload and read this node's backups. */
import type { Healer } from '../heal/healer.js';
import type { AgentHost } from '../host/agent-host.js';
import { DamagedBackups } from './damage/damaged-backups.js';
import { Scrubber } from './damage/scrubber.js';
import { ZeroedValueWatch } from './damage/zeroed-value-watch.js';
import type { SnapshotDirectoryWatch } from './directory/directory-watch.js';
import { HostSalvage } from './history/host-salvage.js';
import { KeyHistory } from './history/key-history.js';
import { SnapshotContents } from './history/snapshot-contents.js';
import { SnapshotSchedule } from './snapshots/schedule.js';
import { SnapshotHistory } from './snapshots/snapshot-history.js';
import { Snapshots } from './snapshots/snapshots.js';
import { DiskBudget } from './space/disk-budget.js';
import { SnapshotGrants } from './transfer/snapshot-grants.js';
import { runUploadJob } from './uploads/job.js';
import { Uploader } from './uploads/uploader.js';

export type Backups = ReturnType<typeof startBackups>;

/** Starts `directory`, but leaves closing it to the caller. */
export function startBackups(host: AgentHost, healer: Healer, directory: SnapshotDirectoryWatch) {
  const snapshots = new Snapshots(host);
  void snapshots.removeInterrupted();
  const history = new SnapshotHistory(host);
  const uploader = new Uploader(host, {
    events: healer.events,
    runJob: runUploadJob,
    locate: (sha256) => snapshots.locate(sha256),
    store: () => snapshots.store(),
    isDiscarded: (takenAt) => history.isDiscarded(takenAt),
    cleanTimes: () => snapshots.marks.cleanTimes(),
  });
  uploader.start();
  const keyHistory = new KeyHistory(host, healer, snapshots);
  keyHistory.start();
  const zeroed = new ZeroedValueWatch(host, healer, snapshots, history, keyHistory);
  zeroed.start();
  const contents = new SnapshotContents(host, snapshots, keyHistory);
  const salvage = new HostSalvage(host, healer, snapshots, history, keyHistory);
  const grants = new SnapshotGrants(host.clock);
  const budget = new DiskBudget(host, healer, snapshots, keyHistory.archiver);
  const damage = new DamagedBackups(host, healer, snapshots);
  const schedule = new SnapshotSchedule(
    host,
    healer,
    snapshots,
    uploader,
    history,
    keyHistory,
    budget,
    damage,
  );
  schedule.start();

  const wake = (): void => {
    schedule.wake();
    uploader.wake();
  };
  directory.onUnavailable = () => budget.enforceOnDataDisk();
  directory.onResolved = wake;
  directory.start();
  const scrubber = new Scrubber(host, snapshots, keyHistory.archiver);
  scrubber.start();
  keyHistory.onFailure = () => scrubber.request();
  keyHistory.archiver.onLoss = () => damage.suspectArchive();
  snapshots.copies.onAbandoned = () => keyHistory.replays.stopAbandoned();
  snapshots.marks.onMarked = () => damage.refresh().then(wake);

  return {
    parts: { snapshots, contents, salvage, grants, zeroed, keyHistory, budget, schedule, uploader },
    close: () => Promise.all([uploader, keyHistory, schedule, scrubber, zeroed].map((part) => part.close())),
  };
}
