import { type Warning, warning } from '../../../base/advice/warning.js';
import { queryAgents, withAvailableAgents } from '../../../cluster/agents/query-agents.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { enrolledNodes } from '../../../cluster/link/node-records.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';

/** Returns a warning for each node that has not retired. That is no error, because its host may be gone for good. */
export async function retireNodes(
  cluster: Cluster,
  nodes: readonly NodeAddress[],
  generation: number,
  connections: AgentConnections,
): Promise<Warning[]> {
  const enrolled = await enrolledNodes(
    cluster.state,
    nodes.map(({ name }) => name),
  );
  if (enrolled.size === 0) return [];
  const links = connections.links.filter(({ nodeAddress }) => enrolled.has(nodeAddress.name));
  const failures = connections.failures.filter(({ nodeAddress }) => enrolled.has(nodeAddress.name));
  const dialled = [...links, ...failures].map(({ nodeAddress }) => nodeAddress.name);
  const others = nodes.filter(({ name }) => enrolled.has(name) && !dialled.includes(name));
  const { unreachable } = await withAvailableAgents(cluster, others, (more) =>
    queryAgents({ links: [...links, ...more.links], failures: [...failures, ...more.failures] }, (link) =>
      link.call('node.retire', { generation }),
    ),
  );
  return unreachable.map(({ nodeAddress: { name }, failure }) =>
    warning(
      'unknown',
      `${name} was not notified of its removal (${failure.parts.what}); if the host returns and etcd-agent status does not show it as retired, run there: systemctl disable --now etcd-agent etcd`,
    ),
  );
}
