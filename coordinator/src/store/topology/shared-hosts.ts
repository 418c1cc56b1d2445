/** Compares the hosts of two topologies, which need not be valid. */
import { agentPortDefault } from '@etcd-agent/protocol';

export interface HostList {
  readonly agent?: { readonly port?: unknown } | undefined;
  readonly nodes: readonly { readonly address?: unknown; readonly agentPort?: unknown }[];
}

/** Returns an address for each node at which both topologies expect an agent on the same port. */
export function sharedHosts(first: HostList, second: HostList): string[] {
  const others = agentsOf(second);
  return agentsOf(first)
    .filter(({ address, port }) => others.some((other) => other.address === address && other.port === port))
    .map(({ address }) => address);
}

function agentsOf({ agent, nodes }: HostList): { readonly address: string; readonly port: number }[] {
  return nodes.map(({ address, agentPort }) => ({
    address: String(address).toLowerCase(),
    port: Number(agentPort ?? agent?.port ?? agentPortDefault),
  }));
}
