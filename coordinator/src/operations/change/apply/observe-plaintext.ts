/** Finds the applications that use an http client listener that the new topology closes. */
import { ignoreUnknownMethod } from '@etcd-agent/protocol';
import { system } from '../../../base/system.js';
import { askAgents } from '../../../cluster/agents/ask-agents.js';
import { combineNodeFailures, type Reached } from '../../../cluster/link/connect.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import { closesPlaintext, type PlaintextUser, plaintextUsers } from './plan/plan-plaintext.js';

/** The time between two samples. It is longer than an agent's short requests take. */
const sampleGapMs = 500;

/** Throws Failure if a connected agent fails to report the users of a listener that will be closed. */
export async function observePlaintextUsers(
  links: Reached['links'],
  before: readonly NodeAddress[],
  targets: readonly NodeAddress[],
): Promise<PlaintextUser[]> {
  const closing = before.filter((node) => closesPlaintext(node, targets)).map(({ name }) => name);
  if (closing.length === 0) return [];
  const sample = async () => {
    const { answered, silent } = await askAgents({ links, failures: [] }, (link) =>
      ignoreUnknownMethod(link.call('etcd.plaintextConnections', {})),
    );
    const missing = silent.filter(({ nodeAddress }) => closing.includes(nodeAddress.name));
    if (missing.length > 0) throw combineNodeFailures(missing);
    return answered.flatMap(({ nodeAddress, value }) =>
      value === undefined ? [] : [{ node: nodeAddress.name, ...value }],
    );
  };
  const first = await sample();
  if (!first.some(({ incoming }) => incoming.some(({ isShared }) => isShared)))
    return plaintextUsers([first], targets);
  await system.clock.sleep(sampleGapMs);
  return plaintextUsers([first, await sample()], targets);
}
