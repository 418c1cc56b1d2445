import { system } from '../../../base/system.js';
import { queryAgents } from '../../../cluster/agents/query-agents.js';
import { type AgentConnections, combineNodeFailures } from '../../../cluster/link/connect.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import { closesPlaintextListener, type PlaintextClient, plaintextClients } from './plan/plan-plaintext.js';

/** The time between two samples. It is longer than an agent's short requests take. */
const sampleGapMs = 500;

/** Throws Failure if a connected agent fails to report the users of a listener that will be closed. */
export async function observePlaintextClients(
  links: AgentConnections['links'],
  before: readonly NodeAddress[],
  targets: readonly NodeAddress[],
): Promise<PlaintextClient[]> {
  const closing = before.filter((node) => closesPlaintextListener(node, targets)).map(({ name }) => name);
  if (closing.length === 0) return [];
  const sample = async () => {
    const { responded, unreachable } = await queryAgents({ links, failures: [] }, (link) =>
      link.call('etcd.plaintextConnections', {}),
    );
    const missing = unreachable.filter(({ nodeAddress }) => closing.includes(nodeAddress.name));
    if (missing.length > 0) throw combineNodeFailures(missing);
    return responded.map(({ nodeAddress, value }) => ({ node: nodeAddress.name, ...value }));
  };
  const first = await sample();
  if (!first.some(({ incoming }) => incoming.some(({ isShared }) => isShared)))
    return plaintextClients([first], targets);
  await system.clock.sleep(sampleGapMs);
  return plaintextClients([first, await sample()], targets);
}
