/** Implements `coordinator member move-leader`. It needs only etcd, so it also works while the agents are down. */
import { systemClock } from '@etcd-agent/platform';
import type { NodeLatency } from '@etcd-agent/protocol';
import type { CommandContext } from '../../../base/context.js';
import { queryLatencies } from '../../../cluster/agents/query-latencies.js';
import { nodeAddressOf } from '../../../cluster/record/open-cluster.js';
import {
  type MaintenanceContext,
  openMaintenanceContext,
  pickHealthyMember,
} from '../../../cluster/record/open-maintenance.js';
import { createMemberConnector, transferLeadership } from '../../rolling/transfer-leadership.js';
import type { Change } from '../../runner/change.js';
import { observeLeadership } from './observe-leadership.js';
import {
  agreeingVoters,
  type MemberLeadershipView,
  type MoveLeaderPlan,
  planMoveLeader,
} from './plan/plan-move-leader.js';

interface Observed {
  readonly maintenance: MaintenanceContext;
  readonly views: readonly MemberLeadershipView[];
  readonly latencies: readonly NodeLatency[];
}

/** @param node the new leader, or undefined for any follower, preferably one that is not slow */
export function moveLeaderChange(
  context: CommandContext,
  node: string | undefined,
): Change<Observed, MoveLeaderPlan, string> {
  const stepOf = ({ to }: MoveLeaderPlan) => `transfer leadership to ${to.node}`;
  return {
    action: 'member move-leader',
    interruptsMembers: true,
    patroniCheck: 'notNeeded',
    affectsDependents: false,
    excludesMaintenance: true,
    respectsDrain: 'ofItsNodes',
    duringAdoption: 'onceTaken',
    async observe() {
      const maintenance = await openMaintenanceContext(context.stateDir);
      const { cluster, nodeAddresses, credentials } = maintenance;
      if (node !== undefined) nodeAddressOf(cluster, node, 'member move-leader');
      const [views, latencies] = await Promise.all([
        observeLeadership(nodeAddresses, credentials, { withRead: true }),
        queryLatencies(cluster, nodeAddresses),
      ]);
      // Throws if the cluster has no quorum, or if TLS errors hide it.
      if (agreeingVoters(views).length === 0) pickHealthyMember(await maintenance.observe());
      return { maintenance, views, latencies };
    },
    plan: ({ views, latencies }) => planMoveLeader(node, views, latencies),
    outline: (move) => ({
      steps: move.from.node === move.to.node ? [] : [stepOf(move)],
      nodes: [move.to.node],
      before: { leader: move.from.node },
    }),
    async execute(move, { maintenance: { nodeAddresses, credentials } }, operation) {
      const { from, to } = move;
      const target = nodeAddresses.filter(({ name }) => name === to.node);
      await operation.step(stepOf(move), () =>
        context.progress.phase(`Transfer leadership from ${from.node} to ${to.node}`, () =>
          transferLeadership({
            from,
            to,
            connect: createMemberConnector(credentials),
            observe: () => observeLeadership(target, credentials),
            clock: systemClock,
            isDone: ([view]) => view?.kind === 'answers' && view.status.leader === to.memberId,
          }),
        ),
      );
      return to.node;
    },
    audit: (leader) => ({ after: { leader } }),
  };
}
