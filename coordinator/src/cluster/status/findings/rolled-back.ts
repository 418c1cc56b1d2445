/** Chooses the rolled-back members that an operator should start if too few others have data. */
import { compareRaftPositions, type RaftPosition } from '@etcd-agent/etcd';
import type { MemberFinding, PeerView } from '@etcd-agent/protocol';
import type { NodeState } from '../node-states.js';

/**
 * Returns just enough members to complete a quorum, newest first. That quorum needs every vote, so it can elect only the
 * newest log. Returns none if the copies have different member lists, because they would disagree on what a quorum is.
 */
export function releasableMembers(
  nodes: readonly NodeState[],
  faults: readonly MemberFinding[],
  missingVotes: number,
): string[] {
  if (!haveSameMembers(nodes.flatMap(({ report }) => report?.healing?.view ?? []))) return [];
  return faults
    .filter(({ id }) => id === 'diskRolledBack')
    .sort((a, b) => compareRaftPositions(walEndOf(b), walEndOf(a)))
    .slice(0, Math.max(0, missingVotes))
    .map(({ member }) => member.node);
}

/**
 * An agent's state is reverted with its host, and ends with the members that it saw serve most recently. It may lack some,
 * so only a surplus ID shows that a member was replaced between two copies.
 */
function haveSameMembers(views: readonly PeerView[]): boolean {
  const sizeOf = ({ sights, unwanted }: PeerView): number =>
    1 + sights.filter(({ node }) => !unwanted.includes(node)).length;
  const configured = views.filter(({ memberId }) => memberId !== null);
  const ids = new Set(
    configured.flatMap((view) => view.remembered.slice(-sizeOf(view)).map(({ memberId }) => memberId)),
  );
  const sizes = new Set(configured.map(sizeOf));
  return sizes.size === 1 && ids.size <= Math.max(...sizes);
}

function walEndOf({ wait: { evidence = {} } }: MemberFinding): RaftPosition {
  const digits = (value: unknown): string => (/^\d+$/.test(String(value)) ? String(value) : '0');
  return { term: digits(evidence.term), index: digits(evidence.index) };
}
