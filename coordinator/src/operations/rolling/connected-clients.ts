/**
 * Finds the applications connected to a member that is being removed or moved, and lists the endpoints they should use
 * afterward.
 */

import type { DnsReport, PlaintextConnections } from '@etcd-agent/protocol';
import { collectAnswers } from '../../cluster/agents/optional-query.js';
import type { AgentConnections } from '../../cluster/link/connect.js';
import { resolvedAddresses } from '../../cluster/preflight/check-dns.js';
import { resolveNodeHostnames } from '../../cluster/preflight/resolve-names.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { type ConnectedClient, describeClient, patroniHostsOf } from './plan/closing-endpoints.js';

export { type ConnectedClient, describeClient };

type Connected = Omit<ConnectedClient, 'node'>;
/** The sockets that each agent reported, by node name. */
type Sample = ReadonlyMap<string, PlaintextConnections>;

/**
 * Lists the applications connected to the members. Pass the links to all agents, because each one identifies its own
 * connections. A member whose agent does not respond is skipped.
 */
export async function listConnectedClients(
  links: AgentConnections['links'],
  nodeAddresses: readonly NodeAddress[],
): Promise<ConnectedClient[]> {
  const samples = [await sampleSockets(links), await sampleSockets(links)] as const;
  const unreported = nodeAddresses.filter(({ name }) => !samples[1].has(name));
  const sampled = links.filter(({ nodeAddress }) => samples[1].has(nodeAddress.name));
  const responded = await collectAnswers(sampled, 'the connected clients', async (link) => {
    const dns =
      unreported.length === 0 ? undefined : (await resolveNodeHostnames([link], nodeAddresses))[0]?.report;
    return applicationConnections(nonAgentConnections(link.nodeAddress.name, samples), unreported, dns);
  });
  return responded.flatMap(({ nodeAddress: { name: node }, value }) =>
    value.map((each) => ({ node, ...each })),
  );
}

async function sampleSockets(links: AgentConnections['links']): Promise<Sample> {
  const responded = await collectAnswers(links, "etcd's connections", (link) =>
    link.call('etcd.connections', {}),
  );
  return new Map(responded.map(({ nodeAddress, value }) => [nodeAddress.name, value]));
}

/**
 * Counts the connections to a member that no agent reports as its own. A connection must be in both samples, because
 * an agent can open or close one between its own report and the member's.
 */
export function nonAgentConnections(node: string, samples: readonly [Sample, Sample]): Connected[] {
  const text = ({ address, port }: PlaintextConnections['own'][number]) => `${address} ${port}`;
  const ofAgents = new Set(samples.flatMap((each) => [...each.values()].flatMap(({ own }) => own.map(text))));
  const [first, second] = samples.map(
    (each) => new Map(each.get(node)?.incoming.map(({ remote }) => [text(remote), remote.address])),
  );
  const counts = new Map<string, number>();
  for (const [socket, address] of second!)
    if (first!.has(socket) && !ofAgents.has(socket)) counts.set(address, (counts.get(address) ?? 0) + 1);
  return [...counts]
    .map(([address, connections]) => ({ address, connections }))
    .sort((a, b) => b.connections - a.connections);
}

/** Subtracts one connection for each agent in `unreported`, because those agents have not identified their own. */
export function applicationConnections(
  clients: readonly Connected[],
  unreported: readonly NodeAddress[],
  dns?: DnsReport,
): Connected[] {
  return clients.flatMap(({ address, connections }) => {
    const agents = unreported.filter((each) => resolvedAddresses(each.address, dns).includes(address));
    const left = connections - agents.length;
    return left > 0 ? [{ address, connections: left }] : [];
  });
}

/** Lists the connected clients and the endpoints they should switch to. `after` is the new membership. */
export function connectedClientNotes(
  clients: readonly ConnectedClient[],
  after: readonly NodeAddress[],
): string[] {
  const endpoints = after.map(({ clientURL }) => clientURL);
  return [
    ...clients.map(describeClient),
    `endpoints for kube-apiserver: --etcd-servers=${endpoints.join(',')}`,
    `endpoints for Patroni: ${patroniHostsOf(after)}`,
  ];
}
