/** Plans the one or two runs of `apply` that take a running cluster to the target topology. */

import { refusalAdvice } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';
import { recordWithoutNodes } from '../../../cluster/record/plan/record-nodes.js';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import type { Topology } from '../../../store/topology/read.js';
import type {
  ApplyFacts,
  ApplyPlan,
  ApplyRequest,
  LiveApplyPlan,
  LiveClusterFacts,
} from '../../change/apply/plan/apply-facts.js';
import { planApply } from '../../change/apply/plan/plan-apply.js';
import { withoutNodes as withoutMembers } from '../../rolling/plan/next-member.js';

/** Returns the facts as they will be after the agents on `nodes` have been upgraded or started. */
export function withUpdatedAgents(live: LiveClusterFacts, nodes: readonly string[]): LiveClusterFacts {
  return {
    ...live,
    unreachable: live.unreachable.filter(({ nodeAddress }) => !nodes.includes(nodeAddress.name)),
  };
}

/** Returns the facts as they will be after every member has switched to its installed etcd binary. */
export function withUpgradedEtcd(live: LiveClusterFacts): LiveClusterFacts {
  const agents = [...live.agents].map(([node, agent]) => [node, { ...agent, installed: undefined }] as const);
  return { ...live, agents: new Map(agents) };
}

/** Whether `apply` has work to do, apart from sending the stored topology to the agents again. */
export function applyPlanHasWork(plan: ApplyPlan, { record }: Pick<ApplyFacts, 'record'>): boolean {
  if (plan.changes.length > 0) return true;
  if (plan.kind !== 'live') return false;
  if (plan.reconfigured?.length || plan.uploaders?.length || plan.notifiers?.length) return true;
  // A node that was due to leave is back in the file, so its removal must be canceled.
  return plan.restarts.length > 0 || (record?.leaving ?? []).some((node) => !plan.leaving.includes(node));
}

/**
 * Plans the run of `apply` that adds the new nodes, assuming that `first` has taken the cluster to `facts.target`.
 * Throws Failure if the nodes could not join.
 */
export function planNodeAdditions(
  request: ApplyRequest,
  facts: ApplyFacts,
  first: LiveApplyPlan,
  target: Topology,
): ApplyPlan {
  const record = facts.record!;
  const live = facts.live!;
  const gone = facts.cluster.nodeAddresses
    .map(({ name }) => name)
    .filter((name) => !facts.target.nodes.some((node) => node.name === name));
  const state = withoutMembers(live.state, gone);
  const plan = planApply(request, {
    cluster: { topology: facts.target, nodeAddresses: nodeAddressesOf(facts.target) },
    record: { ...recordWithoutNodes(record, gone), rollout: undefined },
    target,
    // The first run's plan already lists the restarts of an earlier revocation.
    live: { ...live, state, revocationRestarts: [] },
  });
  const expected = [...first.repairs, ...live.absent, ...record.replaces.map(({ node }) => node)];
  const down = state.members.filter(({ node, healthy }) => !healthy && !expected.includes(node));
  if (down.length === 0) return plan;
  throw new Failure({
    exit: 'refused',
    what: 'nodes cannot be added while a member is down',
    where: down.map(({ node, why }) => `${node} is not healthy: ${why}`),
    ...refusalAdvice.onlyWhenHealthy(),
  });
}
