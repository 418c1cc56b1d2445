/** Finds the agents whose backup storage has failed. */

import type { Topology } from '../../store/topology/read.js';
import type { NodeLink } from '../link/dial-node.js';
import { collectAnswers } from './optional-query.js';

export interface UnreadBackups {
  readonly node: string;
  readonly reason: string;
}

export async function findUnreadBackups(
  { snapshots }: Pick<Topology, 'snapshots'>,
  links: readonly NodeLink[],
): Promise<UnreadBackups[]> {
  if (snapshots === undefined) return [];
  const responded = await collectAnswers(links, 'the list of snapshots', (link) =>
    link.call('snapshot.available', {}),
  );
  return responded.flatMap(({ nodeAddress, value }) =>
    value.unreadable === null ? [] : [{ node: nodeAddress.name, reason: value.unreadable }],
  );
}

/** Returns one warning for each reason. */
export function describeUnreadBackups(unread: readonly UnreadBackups[]): string[] {
  return [...Map.groupBy(unread, ({ reason }) => reason)].map(([reason, same]) => {
    const nodes = same.map(({ node }) => node);
    return `the backups on ${nodes.join(', ')} could not be read, and may have newer data: ${reason}`;
  });
}
