/** Queries what the agents can still use if their backup storage has failed. */

import type { AgentMethods, RpcResult } from '@etcd-agent/protocol';
import type { Topology } from '../../store/topology/read.js';
import type { NodeLink } from '../link/dial-node.js';
import { collectAnswers } from './optional-query.js';

export function listAvailableSnapshots(
  link: NodeLink,
): Promise<RpcResult<AgentMethods, 'snapshot.available'>> {
  return link.call('snapshot.available', {});
}

export interface UnreadBackups {
  readonly node: string;
  readonly reason: string;
}

export async function findUnreadBackups(
  { snapshots }: Pick<Topology, 'snapshots'>,
  links: readonly NodeLink[],
): Promise<UnreadBackups[]> {
  if (snapshots === undefined) return [];
  const responded = await collectAnswers(links, 'the list of snapshots', listAvailableSnapshots);
  return responded.flatMap(({ nodeAddress, value }) =>
    value.unreadable === null ? [] : [{ node: nodeAddress.name, reason: value.unreadable }],
  );
}

/** Returns one warning for each reason. */
export function describeUnreadBackups(unread: readonly UnreadBackups[]): string[] {
  return [...new Set(unread.map(({ reason }) => reason))].map((reason) => {
    const nodes = unread.filter((each) => each.reason === reason).map(({ node }) => node);
    return `the backups on ${nodes.join(', ')} could not be read, and may have newer data: ${reason}`;
  });
}
