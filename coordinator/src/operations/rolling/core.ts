/**
 * Exports the logic for changing a running cluster. The caller injects the connections, so that simulation tests can
 * run the same code.
 */

export type { NodeLink } from '../../cluster/link/dial-node.js';
export type { ClusterState, MemberState } from '../../cluster/members/plan/member-states.js';
export { dispensableNodes } from '../../cluster/members/plan/operation-quorum.js';
export { withNodes, withoutNodes } from '../../cluster/record/plan/record-nodes.js';
export { isPending } from '../../cluster/specs/plan/pending.js';
export { oneMemberAtATime } from './one-member-at-a-time.js';
export { blockers } from './plan/next-member.js';
export { restartMember } from './restart-member.js';
