import { Fault } from '@etcd-agent/protocol';
import { system } from '../../base/system.js';
import type { NodeLink } from './dial-node.js';

/** Long enough for the agent to take and test a snapshot of 8 GiB on a slow disk. */
const busyMsMax = 30 * 60_000;
const busyPollMs = 500;

/**
 * Wraps an agent connection to retry calls while the agent is busy. For example, the agent may be taking the snapshot
 * that follows a restore, or one for an interrupted command.
 */
export function waitingWhileBusy(link: NodeLink): NodeLink {
  const call: NodeLink['call'] = async (...args) => {
    const untilMs = system.clock.monotonicMs() + busyMsMax;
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
