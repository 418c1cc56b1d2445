/**
 * Entry point for callers that supply their own implementation of `AgentHost`. It omits the network listener and the
 * Linux implementation.
 */

export type { RestoreDataDirRequest } from './backup/snapshots/snapshots.js';
export { healExecutors } from './heal/execute/execute-heal.js';
export { defaultHealerDependencies, type HealerDependencies } from './heal/healer-dependencies.js';
export * as guards from './heal/plan/guards/guards.js';
export { healRules } from './heal/plan/heal-rules.js';
export { planHeal } from './heal/plan/plan-heal.js';
export { peerView } from './heal/views.js';
export type { AgentHost, AgentSpecEntry, PeerLinks, RandomSource, SystemInfo } from './host/agent-host.js';
export { agentPaths, configSchema } from './host/config.js';
export { HealStore } from './host/state/heal-store.js';
export { AgentStore, type StoredIdentity } from './host/state/store.js';
export { beginUnenrolment, finishUnenrolment } from './host/state/unenrol.js';
export { startEtcd } from './member/service/start-etcd.js';
export { type Reconciler, startReconciler } from './reconciler/reconciler.js';
export type { RpcCallContext } from './rpc/call-context.js';
export { applySpec, rpcHandlers } from './rpc/handlers.js';
