/** Which agent is asked to change the membership for another node: that of a voter that is well. Pure. */
import { entryOf } from '../../cluster/core/plan/entry-of.js';
import type { ClusterView } from '../../cluster/core/probe-members.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';

/** The first in the order given, the node itself left out; undefined where there is none. */
export function pickVoter<T extends { readonly nodeAddress: NodeAddress }>(
  links: readonly T[],
  { endpoints, members }: ClusterView,
  except: string,
): T | undefined {
  return links.find(({ nodeAddress }) => {
    const health = endpoints.find(({ name }) => name === nodeAddress.name)?.health.kind;
    const entry = entryOf(nodeAddress, members ?? []);
    return nodeAddress.name !== except && health === 'healthy' && entry?.role === 'voter' && entry.started;
  });
}
