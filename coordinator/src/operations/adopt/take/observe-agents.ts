/** Asks the agents how far the adoption of their nodes has progressed. */

import { observeUntil, systemClock } from '@etcd-agent/platform';
import { rpcLimits as linkLimits } from '@etcd-agent/protocol';
import { type FailedAgent, queryAgents } from '../../../cluster/agents/query-agents.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import type { AdoptionStatuses } from './plan/adopted-nodes.js';

/** The agent waits while etcd loads its database, and switches the member back if that stalls. */
export const memberSwitchMsMax: number = linkLimits.dataRequestMsMax;

/** Waits for an agent that is still executing the request of an interrupted command. */
export async function observeAdoptionAgents(
  connections: AgentConnections,
): Promise<{ readonly statuses: AdoptionStatuses; readonly silent: readonly FailedAgent[] }> {
  const limits = { clock: systemClock, everyMs: 250, untilMs: systemClock.monotonicMs() + memberSwitchMsMax };
  const { responded, unreachable } = await queryAgents(connections, (link) =>
    observeUntil(
      () => link.call('adopt.status', {}),
      ({ isBusy }) => !isBusy,
      limits,
    ),
  );
  return {
    statuses: new Map(responded.map(({ nodeAddress, value }) => [nodeAddress.name, value])),
    silent: unreachable,
  };
}
