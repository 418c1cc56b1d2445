/**
 * Entry point for callers that supply their own implementation of `AgentHost`. It omits the network listener and the
 * Linux implementation.
 */

export type { DataDirRequest } from './backup/snapshots/snapshots.js';
export { healExecutors } from './heal/execute/execute-heal.js';
export { type HealParts, healParts } from './heal/heal-parts.js';
export * as guards from './heal/plan/guards/guards.js';
export { healRules, planHeal } from './heal/plan/plan-heal.js';
export { peerView } from './heal/views.js';
export type { AgentHost, Machine, PeerLinks, RandomSource, SpecAgent } from './host/agent-host.js';
export { configSchema, pathsOf } from './host/config.js';
export { HealStore } from './host/state/memory.js';
export { Store, type StoredIdentity } from './host/state/store.js';
export { startEtcd } from './member/service/start-etcd.js';
export { type Reconciler, startReconciler } from './reconciler/reconciler.js';
export type { CallContext } from './rpc/call-context.js';
export { applySpec, handlers } from './rpc/handlers.js';
