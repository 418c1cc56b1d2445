import { Fault, rpcLimits } from '@etcd-agent/protocol';
import { system } from '../../base/system.js';
import type { NodeLink } from './dial-node.js';

const busyPollMs = 500;

/**
 * Wraps an agent connection to retry calls while the agent is busy. For example, the agent may be taking the snapshot
 * that follows a restore, or one for an interrupted command.
 */
export function withBusyRetry(link: NodeLink): NodeLink {
  const call: NodeLink['call'] = async (...args) => {
    const untilMs = system.clock.monotonicMs() + rpcLimits.dataRequestMsMax;
    for (;;) {
      try {
        return await link.call(...args);
      } catch (error) {
        if (!(error instanceof Fault && error.retryable) || system.clock.monotonicMs() > untilMs) throw error;
        await system.clock.sleep(busyPollMs);
      }
    }
  };
  return { ...link, call };
}
