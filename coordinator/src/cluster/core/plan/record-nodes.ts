/** The cluster record of a running cluster after its topology has got or lost nodes. Pure. */
import { bootstrapMemberId } from '@etcd-agent/etcd';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';

/** What it tells of nodes. */
type OfNodes = Pick<ClusterRecord, 'members' | 'token' | 'unwanted' | 'replaces'> &
  Partial<Pick<ClusterRecord, 'moving'>>;

/**
 * A new node takes the place of a member that has never been: its agent finds that place free, adds a member and joins, as that of a
 * reinstalled host does.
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

/** As many as a member spec names. */
const unwantedMax = 9;

/**
 * Without nodes that are in no topology any more. They stay unwanted: an agent that still runs there goes by the newest generation that
 * it hears of, and would bring its member back.
 */
export function withoutNodes<R extends OfNodes>(record: R, dropped: readonly string[]): R {
  return {
    ...record,
    members: record.members.filter(({ name }) => !dropped.includes(name)),
    unwanted: [...new Set([...record.unwanted, ...dropped])].slice(-unwantedMax),
    replaces: record.replaces.filter(({ node }) => !dropped.includes(node)),
    ...movingBut(record, dropped),
  };
}

/** Without these nodes among those that move. */
export function movingBut(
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
