/** Selects a healthy voter whose agent can change the membership on behalf of another node. */
import { findMemberEntry } from '../../cluster/core/plan/member-entry.js';
import type { ClusterView } from '../../cluster/core/probe-members.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';

/** Returns the first healthy voter other than `except`, or undefined if there is none. */
export function pickVoter<T extends { readonly nodeAddress: NodeAddress }>(
  links: readonly T[],
  { endpoints, members }: ClusterView,
  except: string,
): T | undefined {
  return links.find(({ nodeAddress }) => {
    const health = endpoints.find(({ name }) => name === nodeAddress.name)?.health.kind;
    const entry = findMemberEntry(nodeAddress, members ?? []);
    return nodeAddress.name !== except && health === 'healthy' && entry?.role === 'voter' && entry.started;
  });
}
