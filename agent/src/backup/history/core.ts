/** Entry point for callers that run the log archive with their own clock, files and bucket. */
export { SnapshotStore } from '../snapshots/snapshot-store.js';
export { Archive } from './archive/archive.js';
export type { LogBucket } from './archive/archive-host.js';
export { listSegments, readTimeline, segmentPath } from './archive/layout.js';
export { Archiver, type ArchiveWorker } from './archiver.js';
export { listBases, pruneBases, writeMarker } from './bases.js';
export { feed } from './replay/feed.js';
export { Timeline } from './timeline.js';
