/**
 * Exports the logic for changing a running cluster. The caller injects the connections, so that simulation tests can
 * run the same code.
 */

export type { ClusterState, MemberState } from '../../cluster/core/plan/member-states.js';
export { dispensableNodes } from '../../cluster/core/plan/operation-quorum.js';
export { isPending } from '../../cluster/core/plan/pending.js';
export { withNodes, withoutNodes } from '../../cluster/core/plan/record-nodes.js';
export type { NodeLink } from '../../cluster/link/dial-node.js';
export { oneMemberAtATime } from './one-member-at-a-time.js';
export { blockers } from './plan/next-member.js';
export { restartMember } from './restart-member.js';
