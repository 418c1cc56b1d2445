/**
 * Detects an agent's feature level, a number that indicates which operations the agent supports. Agents below level 3
 * all report version 0.1.0, so their level is inferred from the RPC methods they implement.
 */
import { Fault } from '@etcd-agent/protocol';
import type { Reached } from '../link/connect.js';
import type { NodeLink } from '../link/dial-node.js';
import { askAgents } from './ask-agents.js';

/**
 * Returns the agent's feature level:
 * - Level 1 supports bootstrap, self-healing, restore and `quota set`.
 * - Level 2 adds configuration changes, address changes, upgrades and tracking of pending restarts.
 * - Level 3 adds rehearsals (trial runs) and rollback.
 * - Level 4 adds DNS names as addresses, a separate WAL directory, cipher suites and SELinux labels.
 * - Level 5 adds the adoption of existing clusters, plaintext URLs and password login.
 * - Level 6 adds snapshot uploads and automatic maintenance.
 * - Level 7 adds metrics and the webhook.
 * - Level 8 adds `maintenance.emergencyRetention: auto` and the option `initial-election-tick-advance`.
 */
export async function agentLevel(link: NodeLink): Promise<number> {
  const reported = await ignoreUnknownMethod(link.call('agent.level', {}));
  if (reported !== undefined) return reported.level;
  return (await ignoreUnknownMethod(link.call('etcd.tryOptions', { options: {} }))) === undefined ? 1 : 2;
}

/** Returns each agent's feature level, keyed by node name. Agents that do not respond are omitted. */
export async function agentLevels(reached: Reached): Promise<ReadonlyMap<string, number>> {
  const { answered } = await askAgents(reached, agentLevel);
  return new Map(answered.map(({ nodeAddress, value }) => [nodeAddress.name, value]));
}

/** Returns the result of an RPC call, or undefined if the agent is too old to support the method. */
export function ignoreUnknownMethod<T>(call: Promise<T>): Promise<T | undefined> {
  return call.catch((error: unknown) => {
    if (error instanceof Fault && error.kind === 'unknownMethod') return undefined;
    throw error;
  });
}
