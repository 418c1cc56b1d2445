/** What etcd-agent knows about the way Kubernetes stores and deletes objects. */
export type { Cascade } from './cascades.js';
export { type Decision, isRestored } from './decisions.js';
export { indexBy } from './index-by.js';
export {
  defaultPrefixes,
  defaultRoots,
  directoryOf,
  invalidNameReason,
  isEvent,
  overlaps,
  prefixesOf,
  presets,
  type Target,
  targetKey,
} from './layout.js';
export { findRoots, type LiveReader, readControllerLease, readLiveState } from './live-state.js';
export { LogFilter } from './log-filter.js';
export { isTerminating, markedMsOf } from './objects.js';
export {
  type PlannedObject,
  planRestore,
  type RestorePlan,
  startControllersAdvice,
  stopControllersAdvice,
} from './restore-plan.js';
export { type SourceObject, selectObjects } from './selection.js';
