/** What etcd-agent knows about the way Kubernetes stores and deletes objects. */
export type { DeletionCascade } from './cascades.js';
export { indexBy } from './index-by.js';
export {
  type CascadeTarget,
  cascadeTargetKey,
  defaultRegistryPrefixes,
  defaultRegistryRoots,
  invalidNameReason,
  isEventKey,
  keyDirectoryOf,
  overlapsPrefixes,
  registryPrefixesOf,
  resetPrefixPresets,
} from './key-layout.js';
export { findRegistryRoots, type LiveKeyReader, readControllerLease, readLiveState } from './live-state.js';
export { LogFilter } from './log-filter.js';
export { deletionTimestampMsOf, isTerminating } from './objects.js';
export { isRestored, type RestoreDecision } from './restore-decisions.js';
export {
  type PlannedObject,
  planRestore,
  type RestorePlan,
  startControllersAdvice,
  stopControllersAdvice,
} from './restore-plan.js';
export { type SourceObject, selectObjects } from './selection.js';
