/** The parts of the agent that the coordinator runs on its own machine, without a cluster. */

export { etcdEnvironment } from '../member/binary/etcd-binary.js';
export { type RestoreTool, restoreEnvironment, searchRestoreTool } from '../member/binary/restore-tool.js';
export { isLocked } from '../member/data/scan-database.js';
export { unpackEtcd } from '../member/install/unpack.js';
export { TargetMissedError } from './history/replay/feed.js';
export { HistoryMismatchError, runSalvage, type SalvageResult } from './history/salvage/run-salvage.js';
export { runTestRestore } from './snapshots/test-restore.js';
