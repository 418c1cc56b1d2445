/** Defragments members one at a time, leaving the leader for last. */

import { systemClock } from '@etcd-agent/platform';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { Warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { connectToAgents, refuseOldAgents } from '../../../cluster/agents/query-agents.js';
import { queryLatencies } from '../../../cluster/agents/query-latencies.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import type { ClusterState } from '../../../cluster/members/plan/member-states.js';
import { hasNoSpaceAlarm, memberSizes } from '../../../cluster/members/plan/member-states.js';
import { nodeAddressOf } from '../../../cluster/record/open-cluster.js';
import { type MaintenanceContext, openDatabaseContext } from '../../../cluster/record/open-maintenance.js';
import { refuseStaleState } from '../../../cluster/specs/publish-specs.js';
import { sortLeaderLast, withoutNodes } from '../../rolling/plan/next-member.js';
import { runRollingChange } from '../../rolling/rolling-change.js';
import { createMemberConnector } from '../../rolling/transfer-leadership.js';
import type { Change, ResourceScope } from '../../runner/change.js';
import { defragMember, type MemberDefragResult, predictDefragMethod } from './defrag-member.js';
import {
  type DefragConsent,
  type DefragMethod,
  defragVersionBlockers,
  guardDefragMethod,
  requiredOnlineMethod,
} from './plan/defrag-rules.js';
import type { DefragPlan, DefragRequest } from './plan/plan-defrag.js';
import { planDefrag } from './plan/plan-defrag.js';

interface Observed extends MaintenanceContext {
  readonly state: ClusterState;
  readonly connections: AgentConnections;
  /** By node, how its member would be defragmented. Filled only in a dry run. */
  readonly methods: ReadonlyMap<string, DefragMethod>;
}

type Request = DefragRequest & {
  readonly dryRun: boolean;
  readonly allowDowntime: boolean;
  readonly disconnectClients?: boolean;
};

interface Plan extends DefragPlan {
  readonly consent: DefragConsent;
  readonly warnings: readonly Warning[];
}

export function defragChange(
  context: CommandContext,
  request: Request,
): Change<Observed, Plan, MemberDefragResult[]> {
  const { force, allowDowntime, yes } = request;
  const overrides = `${force ? ' --force' : ''}${allowDowntime ? ' --allow-downtime' : ''}${request.disconnectClients ? ' --disconnect-clients' : ''}`;
  const resume = (nodes: readonly string[]) =>
    `${coordinator()} defrag ${nodes.join(' ')}${overrides}${yes ? ' --yes' : ''}`;
  return {
    action: 'defrag',
    interruptsMembers: true,
    affectsDependents: false,
    excludesMaintenance: true,
    respectsDrain: true,
    duringAdoption: 'onceTaken',
    endsOutage: ({ state }) => hasNoSpaceAlarm(state),
    observe: (scope) => observeNodes(context, request, scope),
    plan({ state, connections, methods }) {
      const plan = planDefrag(state, request);
      // A member whose agent does not respond is defragmented through etcd. Other errors suggest the wrong host.
      const rejected = connections.failures.find(
        ({ nodeAddress, failure }) =>
          plan.nodes.includes(nodeAddress.name) && failure.parts.exit !== 'unreachable',
      );
      if (rejected !== undefined && !hasNoSpaceAlarm(state)) throw rejected.failure;
      const consent = { force, allowDowntime, endsOutage: hasNoSpaceAlarm(state) };
      const agents = connections.links.map(({ nodeAddress }) => nodeAddress.name);
      // A real run asks each agent only at its turn, because automatic maintenance may still be running.
      const warnings = sortLeaderLast(state.members, plan.nodes).flatMap((member) => {
        const method = methods.get(member.node) ?? requiredOnlineMethod(state, member, agents);
        return method === undefined ? [] : guardDefragMethod(member, method, consent);
      });
      return { ...plan, consent, warnings };
    },
    outline: ({ nodes }, { state }) => ({
      nodes,
      steps: nodes.length === 0 ? [] : [`defragment ${nodes.join(', ')}, one at a time, the leader last`],
      before: { members: memberSizes(state.members) },
      resume: resume(nodes),
    }),
    async execute({ nodes, skipped, consent }, observed, operation) {
      const done: MemberDefragResult[] = [];
      const { links } = observed.connections;
      let { state } = observed;
      await runRollingChange({
        nodes,
        operation,
        resume,
        observe: async () => {
          state = await observed.observe();
          return withoutNodes(state, skipped);
        },
        cancellation: context.cancellation,
        connect: createMemberConnector(observed.credentials),
        latencies: () =>
          queryLatencies(
            observed.cluster,
            links.map(({ nodeAddress }) => nodeAddress),
          ),
        clock: systemClock,
        verb: 'defragment',
        moreBlockers: ({ members }) =>
          defragVersionBlockers(
            members.filter(({ node }) => nodes.includes(node)),
            force,
          ),
        changeMember: async (member) => {
          done.push(await defragMember(context, observed.credentials, { member, state, links }, consent));
        },
      });
      return done;
    },
    audit: (done) => ({ after: { done } }),
  };
}

async function observeNodes(
  { stateDir }: CommandContext,
  { nodes, dryRun }: Request,
  scope: ResourceScope,
): Promise<Observed> {
  const maintenance = await openDatabaseContext(stateDir);
  const { cluster, nodeAddresses, record } = maintenance;
  for (const node of nodes) nodeAddressOf(cluster, node, 'defrag');
  const reaching = connectToAgents(cluster, nodeAddresses).then((connections) => {
    for (const link of connections.links) scope.defer(() => link.close());
    return connections;
  });
  const [state, connections] = await Promise.all([maintenance.observe(), reaching]);
  await refuseOldAgents(cluster, connections);
  // Defragmentation publishes no configuration, so a stale state directory must not delay the recovery from NOSPACE.
  if (!hasNoSpaceAlarm(state)) refuseStaleState(record, connections);
  const predicted = state.members.filter(
    ({ node, healthy }) => dryRun && healthy && (nodes.length === 0 || nodes.includes(node)),
  );
  const methods = await Promise.all(
    predicted.map(
      async (member) =>
        [member.node, await predictDefragMethod({ member, state, links: connections.links })] as const,
    ),
  );
  return { ...maintenance, state, connections, methods: new Map(methods) };
}
