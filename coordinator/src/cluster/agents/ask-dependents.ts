/** Queries the agents for the systemd units that depend on etcd. */
import { type DependentView, ignoreUnknownMethod } from '@etcd-agent/protocol';
import type { NodeLink } from '../link/dial-node.js';
import { askAgents } from './ask-agents.js';
import type { NodeDependents } from './plan/dependents.js';

/** Returns only the nodes that have such units. Agents that do not respond are omitted. */
export async function askDependents(links: readonly NodeLink[]): Promise<NodeDependents[]> {
  const { answered } = await askAgents({ links, failures: [] }, dependentsOn);
  return answered
    .map(({ nodeAddress, value }) => ({ node: nodeAddress.name, units: value }))
    .filter(({ units }) => units.length > 0);
}

/** Older agents report none. */
export async function dependentsOn(link: NodeLink): Promise<readonly DependentView[]> {
  return (await ignoreUnknownMethod(link.call('node.dependents', {})))?.units ?? [];
}
