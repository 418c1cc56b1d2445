/** Entry point for callers that run the log archive with their own clock, files and bucket. */
export { SnapshotStore } from '../snapshots/snapshot-store.js';
export { WalArchive } from './archive/archive.js';
export type { LogBucket } from './archive/archive-host.js';
export { listSegments, readTimeline, segmentPath } from './archive/layout.js';
export { Archiver, type ArchiveWorker } from './archiver.js';
export { listBaseSnapshots, pruneBaseSnapshots, writeBaseMarker } from './base-snapshots.js';
export { feedLogEntries } from './replay/feed.js';
export { RevisionTimeline } from './timeline.js';
