/** Asks the agents how far the adoption of their nodes has progressed. */

import { observeUntil, systemClock } from '@etcd-agent/platform';
import { ignoreUnknownMethod, limits as linkLimits } from '@etcd-agent/protocol';
import { askAgents, type FailedAgent } from '../../../cluster/agents/ask-agents.js';
import { requireAgents } from '../../../cluster/agents/plan/require-agents.js';
import type { Reached } from '../../../cluster/link/connect.js';
import type { Statuses } from './plan/taken-nodes.js';

/** The agent waits while etcd loads its database, and switches the member back if that stalls. */
export const switchMsMax: number = linkLimits.dataRequestMsMax;

/** Waits for an agent that is still executing the request of an interrupted command. */
export async function observeAgents(
  reached: Reached,
): Promise<{ readonly statuses: Statuses; readonly silent: readonly FailedAgent[] }> {
  const limits = { clock: systemClock, everyMs: 250, untilMs: systemClock.monotonicMs() + switchMsMax };
  const { answered, silent } = await askAgents(reached, (link) =>
    observeUntil(
      () => ignoreUnknownMethod(link.call('adopt.status', {})),
      (status) => status?.isBusy !== true,
      limits,
    ),
  );
  const levels = answered.map(
    ({ nodeAddress, value }) => [nodeAddress.name, value === undefined ? 4 : 5] as const,
  );
  requireAgents(new Map(levels), 5, 'adoption');
  return { statuses: new Map(answered.map(({ nodeAddress, value }) => [nodeAddress.name, value!])), silent };
}
