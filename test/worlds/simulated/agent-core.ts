/** Re-exports the agent code and types that the simulator uses. */
import { agentCore } from '@etcd-agent/agent';

export type {
  AgentHost,
  CallContext,
  DataDirRequest,
  HealParts,
  Reconciler,
  StoredIdentity,
} from '@etcd-agent/agent';
export type AgentCore = Awaited<ReturnType<typeof agentCore>>;

export { agentCore };
