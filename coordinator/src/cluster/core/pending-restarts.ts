/** What the running members lack of what their next start takes, as their agents tell it. */
import type { PendingRestart } from '@etcd-agent/protocol';
import type { Reached } from '../link/connect.js';
import { askAgents } from './ask-agents.js';

/** By node. Left out: nodes whose agent does not answer, or does not know. */
export async function pendingRestarts(reached: Reached): Promise<ReadonlyMap<string, PendingRestart>> {
  const { answered } = await askAgents(reached, (link) => link.call('node.observe', { etcd: 'leave' }));
  return new Map(
    answered.flatMap(({ nodeAddress, value: { pendingRestart } }) =>
      pendingRestart === undefined ? [] : [[nodeAddress.name, pendingRestart] as const],
    ),
  );
}
