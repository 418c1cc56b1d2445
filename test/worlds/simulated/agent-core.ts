/** Re-exports the agent code and types that the simulator uses. */
import { loadAgentCore } from '@etcd-agent/agent';

export type {
  AgentHost,
  HealerDependencies,
  Reconciler,
  RestoreDataDirRequest,
  RpcCallContext,
  StoredIdentity,
} from '@etcd-agent/agent';
export type AgentCore = Awaited<ReturnType<typeof loadAgentCore>>;

export { loadAgentCore };
