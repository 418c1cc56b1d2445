/** Pure functions that update the cluster record when nodes are added to or removed from the topology. */
import { bootstrapMemberId } from '@etcd-agent/etcd';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';

/** The node-related fields of the record. */
type OfNodes = Pick<ClusterRecord, 'members' | 'token' | 'unwanted' | 'replaces'> &
  Partial<Pick<ClusterRecord, 'moving'>>;

/**
 * Adds nodes to the cluster record. Each new node is recorded as the replacement for a placeholder member. This lets it
 * join the cluster the same way a reinstalled host does.
 */
export function withNodes<R extends OfNodes>(
  record: R,
  nodeAddresses: readonly Pick<NodeAddress, 'name' | 'peerURL'>[],
  added: readonly string[],
): R {
  if (added.length === 0) return record;
  const places = nodeAddresses
    .filter(({ name }) => added.includes(name))
    .map(({ name, peerURL }) => ({
      name,
      peerURLs: [peerURL],
      memberId: bootstrapMemberId([peerURL], record.token),
    }));
  return {
    ...record,
    members: [...record.members.filter(({ name }) => !added.includes(name)), ...places],
    unwanted: record.unwanted.filter((name) => !added.includes(name)),
    replaces: [
      ...record.replaces.filter(({ node }) => !added.includes(node)),
      ...places.map(({ name, memberId }) => ({ node: name, memberId })),
    ],
  };
}

/** The maximum number of removed nodes that a member spec can list in `unwanted`. */
const unwantedMax = 9;

/**
 * Removes the `dropped` nodes from the cluster record. Their names stay in `unwanted`, because an agent that is still
 * running on such a node would otherwise rejoin the cluster when it sees the new configuration.
 */
export function withoutNodes<R extends OfNodes>(record: R, dropped: readonly string[]): R {
  return {
    ...record,
    members: record.members.filter(({ name }) => !dropped.includes(name)),
    unwanted: [...new Set([...record.unwanted, ...dropped])].slice(-unwantedMax),
    replaces: record.replaces.filter(({ node }) => !dropped.includes(node)),
    ...withoutPendingMoves(record, dropped),
  };
}

/** Removes `nodes` from the list of pending address changes. */
export function withoutPendingMoves(
  { moving = [] }: Pick<OfNodes, 'moving'>,
  nodes: readonly string[],
): Pick<OfNodes, 'moving'> {
  const rest = moving.filter(({ node }) => !nodes.includes(node));
  return rest.length === 0 ? { moving: undefined } : { moving: rest };
}

export function withPeerURLs<R extends OfNodes>(
  record: R,
  moved: readonly Pick<NodeAddress, 'name' | 'peerURL'>[],
): R {
  const members = record.members.map((member) => {
    const node = moved.find(({ name }) => name === member.name);
    return node === undefined ? member : { ...member, peerURLs: [node.peerURL] };
  });
  return { ...record, members };
}
