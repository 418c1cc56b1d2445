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
  const memberships = nodes.flatMap(
    ({ report }) => (report?.healing && membershipOf(report.healing.view)) || [],
  );
  if (new Set(memberships).size > 1) return [];
  return faults
    .filter(({ id }) => id === 'diskRolledBack')
    .sort((a, b) => compareRaftPositions(walEndOf(b), walEndOf(a)))
    .slice(0, Math.max(0, missingVotes))
    .map(({ member }) => member.node);
}

/** An agent's state is reverted with its host, and lists the members that it saw serve most recently last. */
function membershipOf({ remembered, sights, unwanted }: PeerView): string {
  const size = 1 + sights.filter(({ node }) => !unwanted.includes(node)).length;
  return remembered
    .slice(-size)
    .map(({ memberId }) => memberId)
    .sort()
    .join();
}

function walEndOf({ wait: { evidence = {} } }: MemberFinding): RaftPosition {
  const digits = (value: unknown): string => (/^\d+$/.test(String(value)) ? String(value) : '0');
  return { term: digits(evidence.term), index: digits(evidence.index) };
}
