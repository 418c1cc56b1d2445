/** Pure functions that update the cluster record when nodes are added to or removed from the topology. */
import { bootstrapMemberId } from '@etcd-agent/etcd';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';

/** The node-related fields of the stored cluster record. */
type NodeFields = Pick<ClusterRecord, 'members' | 'token' | 'unwanted' | 'replaces'> &
  Partial<Pick<ClusterRecord, 'moving'>>;

/**
 * Adds nodes to the cluster record. Each new node is recorded as the replacement for a placeholder member that never
 * existed. This lets the node join through the same code path as a reinstalled host.
 */
export function recordWithNodes<R extends NodeFields>(
  record: R,
  nodeAddresses: readonly Pick<NodeAddress, 'name' | 'peerURL'>[],
  added: readonly string[],
): R {
  if (added.length === 0) return record;
  const addedNodes = nodeAddresses
    .filter(({ name }) => added.includes(name))
    .map(({ name, peerURL }) => ({
      name,
      peerURLs: [peerURL],
      memberId: bootstrapMemberId([peerURL], record.token),
    }));
  return {
    ...record,
    members: [...record.members.filter(({ name }) => !added.includes(name)), ...addedNodes],
    unwanted: record.unwanted.filter((name) => !added.includes(name)),
    replaces: [
      ...record.replaces.filter(({ node }) => !added.includes(node)),
      ...addedNodes.map(({ name, memberId }) => ({ node: name, memberId })),
    ],
  };
}

/** Maximum length of `unwanted`, the list of removed nodes in the spec sent to each agent. */
const removedMax = 9;

/**
 * Removes the `dropped` nodes from the cluster record, but keeps their names in the `unwanted` list. Otherwise, an
 * agent still running on a removed node would rejoin the cluster after receiving the new configuration.
 */
export function recordWithoutNodes<R extends NodeFields>(record: R, dropped: readonly string[]): R {
  return {
    ...record,
    members: record.members.filter(({ name }) => !dropped.includes(name)),
    unwanted: [...new Set([...record.unwanted, ...dropped])].slice(-removedMax),
    replaces: record.replaces.filter(({ node }) => !dropped.includes(node)),
    ...withoutPendingAddressChanges(record, dropped),
  };
}

/** Removes `nodes` from the list of pending address changes. */
export function withoutPendingAddressChanges(
  { moving = [] }: Pick<NodeFields, 'moving'>,
  nodes: readonly string[],
): Pick<NodeFields, 'moving'> {
  const rest = moving.filter(({ node }) => !nodes.includes(node));
  return rest.length === 0 ? { moving: undefined } : { moving: rest };
}

export function recordWithPeerURLs<R extends NodeFields>(
  record: R,
  moved: readonly Pick<NodeAddress, 'name' | 'peerURL'>[],
): R {
  const members = record.members.map((member) => {
    const node = moved.find(({ name }) => name === member.name);
    return node === undefined ? member : { ...member, peerURLs: [node.peerURL] };
  });
  return { ...record, members };
}
