/** Entry point for callers that run the snapshot schedule, the disk budget and the uploads on their own clock and disk. */
export { openEventLog } from '../host/state/events.js';
export { SegmentStore } from './history/archive/segment-store.js';
export { listBaseSnapshots, pruneBaseSnapshots, writeBaseMarker } from './history/base-snapshots.js';
export { SnapshotSchedule } from './snapshots/schedule.js';
export { SnapshotHistory } from './snapshots/snapshot-history.js';
export { Snapshots } from './snapshots/snapshots.js';
export { DiskBudget } from './space/disk-budget.js';
export { remoteSnapshotsToPrune } from './uploads/plan/retention.js';
export { Uploader } from './uploads/uploader.js';
