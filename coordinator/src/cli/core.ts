/** The commands that the simulator runs, and the objects through which they reach the outside world. */

export { Failure } from '../base/failure.js';
export { localDisk } from '../base/local-disk.js';
export { system } from '../base/system.js';
export { agentNetwork } from '../cluster/link/dial-node.js';
export { etcdNetwork } from '../cluster/members/etcd-network.js';
export { localSigner } from '../store/ca/issue.js';
export type { ClusterRecord } from '../store/state/records.js';
export { healingSettings } from '../store/topology/schema/healing-settings.js';
export { applyHandler } from './commands/change/apply.js';
export { upgradeHandler } from './commands/change/upgrade.js';
export { restoreHandler, restoreUndoHandler } from './commands/recovery/restore.js';
export { bootstrapHandler } from './commands/setup/bootstrap.js';
