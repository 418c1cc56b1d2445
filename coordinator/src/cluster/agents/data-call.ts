/** Calls an agent method whose work grows with the database. It waits for the agent's other tasks, and shows progress. */

import type { AgentMethods, RpcParams, RpcResult } from '@etcd-agent/protocol';
import { rpcLimits } from '@etcd-agent/protocol';
import type { PhaseReporter } from '../../base/progress.js';
import type { NodeLink } from '../link/dial-node.js';
import { followTaskProgress } from '../link/follow-task.js';
import { withBusyRetry } from '../link/wait-while-busy.js';

export function callWithProgress<Method extends keyof AgentMethods>(
  link: NodeLink,
  report: PhaseReporter,
  method: Method,
  params: RpcParams<AgentMethods, Method>,
): Promise<RpcResult<AgentMethods, Method>> {
  return followTaskProgress(
    link,
    report,
    withBusyRetry(link).call(method, params, rpcLimits.dataRequestMsMax),
  );
}
