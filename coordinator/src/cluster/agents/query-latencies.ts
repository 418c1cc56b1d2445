/** Asks the agents how fast their members are, so that a leadership transfer can avoid a slow one. */
import type { NodeLatency } from '@etcd-agent/protocol';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import type { Cluster } from '../record/open-cluster.js';
import { waitBriefly } from './agent-lease.js';
import { withAgent } from './query-agents.js';

/** Never fails. Omits the agents that do not respond promptly. */
export async function queryLatencies(
  cluster: Cluster,
  nodeAddresses: readonly NodeAddress[],
): Promise<NodeLatency[]> {
  const responses: NodeLatency[] = [];
  await waitBriefly(
    nodeAddresses.map((nodeAddress) =>
      withAgent(cluster, nodeAddress, (link) => link.call('peer.latency', {})).then(
        (latency) => responses.push({ node: nodeAddress.name, latency }),
        () => {},
      ),
    ),
  );
  return [...responses];
}
