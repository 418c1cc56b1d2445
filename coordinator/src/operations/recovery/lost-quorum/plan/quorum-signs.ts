/** Decides whether a cluster that has lost its quorum needs another read, which would wait for its timeout. */

import { EtcdError, type MemberStatus, quorum } from '@etcd-agent/etcd';

/** @param responses each member's response to a status request */
export function mayHaveRegainedQuorum(
  responses: readonly (Pick<MemberStatus, 'leader'> | EtcdError)[],
  members: number,
): boolean {
  const responding = responses.filter(
    (each) => !(each instanceof EtcdError && (each.kind === 'unreachable' || each.kind === 'deadline')),
  );
  // A majority may be about to elect a leader, and a member that rejects the request may have one.
  return (
    responding.length >= quorum(members) ||
    responding.some((each) => each instanceof EtcdError || each.leader !== 'none')
  );
}
