/** What etcd-agent knows about the way Kubernetes stores and deletes objects. */

export type { DeletionCascade } from './cascades.js';
export { findWatchedPrefixes } from './deletions/api-servers.js';
export { type Deletion, isBackgroundDeletion, rootsByImportance } from './deletions/group-deletions.js';
export { helmReleaseName, normalizeObjectName, objectName, spellingsOf } from './deletions/object-names.js';
export { type DeletedObject, mayBeSelected } from './deletions/select-deleted.js';
export { indexBy } from './index-by.js';
export {
  type CascadeTarget,
  cascadeTargetAt,
  cascadeTargetKey,
  defaultRegistryPrefixes,
  defaultRegistryRoots,
  invalidNameReason,
  isEventKey,
  isUnparsedKey,
  keyDirectoryOf,
  overlapsPrefixes,
  parseObjectPath,
  registryPrefixesOf,
  registryRootOf,
  resetPrefixPresets,
  storedNodePrefix,
} from './key-layout.js';
export {
  findOpaqueUpdates,
  findRegistryRoots,
  type LiveKeyReader,
  readControllerLease,
  readLiveState,
} from './live-state.js';
export { LogFilter } from './log-filter.js';
export {
  deletionTimestampMsOf,
  formatObjectKind,
  isStoredObject,
  isTerminating,
  readObject,
  readObjectContent,
} from './objects.js';
export { ObjectRemovals } from './removals.js';
export { isRestored, type RestoreDecision } from './restore-decisions.js';
export {
  keysSharingRevision,
  type PlannedObject,
  planRestore,
  type RestorePlan,
  startControllersAdvice,
  stopApiServersAdvice,
  stopControllersAdvice,
} from './restore-plan.js';
export { type SourceObject, selectObjects } from './selection.js';
