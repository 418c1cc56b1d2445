/** Defragments members one at a time, leaving the leader for last. */
import { defragMsMax, EtcdError } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import { sizeText } from '@etcd-agent/protocol';
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { etcdFailure } from '../../cluster/core/etcd-failure.js';
import { withMaintenanceClient } from '../../cluster/core/observe-members.js';
import { nodeAddressOf } from '../../cluster/core/open-cluster.js';
import { type Maintenance, openMaintenance } from '../../cluster/core/open-maintenance.js';
import type { ClusterState, MemberState } from '../../cluster/core/plan/member-states.js';
import { memberSizes } from '../../cluster/core/plan/member-states.js';
import type { Reached } from '../../cluster/link/connect.js';
import { nodeFailure } from '../../cluster/link/dial-error.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { operatorName } from '../../store/audit/operator.js';
import { oneMemberAtATime } from '../rolling/one-member-at-a-time.js';
import { withoutNodes } from '../rolling/plan/next-member.js';
import { connectWith } from '../rolling/transfer-leadership.js';
import type { Change, Scope } from '../runner/change.js';
import { freeSpaceBlocker, versionBlockers } from './plan/defrag-rules.js';
import type { DefragPlan, DefragRequest } from './plan/plan-defrag.js';
import { planDefrag } from './plan/plan-defrag.js';

interface Observed extends Maintenance {
  readonly state: ClusterState;
  readonly reached: Reached;
}

interface Done {
  readonly node: string;
  readonly beforeBytes: number;
  readonly afterBytes: number;
  readonly ms: number;
}

export function defragChange(
  context: CommandContext,
  request: DefragRequest,
): Change<Observed, DefragPlan, Done[]> {
  const { force, yes } = request;
  const resume = (nodes: readonly string[]) =>
    `${coordinator()} defrag ${nodes.join(' ')}${force ? ' --force' : ''}${yes ? ' --yes' : ''}`;
  return {
    action: 'defrag',
    observe: (scope) => observeNodes(context, request, scope),
    plan({ state, reached }) {
      const plan = planDefrag(state, request);
      const silent = reached.failures.find(({ nodeAddress }) => plan.nodes.includes(nodeAddress.name));
      if (silent !== undefined) throw silent.failure;
      return plan;
    },
    outline: ({ nodes }, { state }) => ({
      nodes,
      steps: nodes.length === 0 ? [] : [`defragment ${nodes.join(', ')}, one at a time, the leader last`],
      before: { members: memberSizes(state.members) },
      resume: resume(nodes),
    }),
    async execute({ nodes, skipped }, observed, operation) {
      const done: Done[] = [];
      await oneMemberAtATime({
        nodes,
        operation,
        resume,
        observe: async () => withoutNodes(await observed.observe(), skipped),
        cancellation: context.cancellation,
        connect: connectWith(observed.credentials),
        clock: systemClock,
        verb: 'defragment',
        moreBlockers: ({ members }) =>
          versionBlockers(
            members.filter(({ node }) => nodes.includes(node)),
            force,
          ),
        changeMember: async (member) => {
          const link = observed.reached.links.find(({ nodeAddress }) => nodeAddress.name === member.node)!;
          done.push(await defragOne(context, observed, member, link));
        },
      });
      return done;
    },
    audit: (done) => ({ after: { done } }),
  };
}

async function observeNodes(
  { stateDir }: CommandContext,
  { nodes }: DefragRequest,
  scope: Scope,
): Promise<Observed> {
  const maintenance = await openMaintenance(stateDir);
  const { cluster, nodeAddresses } = maintenance;
  const named = [...new Set(nodes)].map((node) => nodeAddressOf(cluster, node, 'defrag'));
  const [state, reached] = await Promise.all([
    maintenance.observe(),
    scope.agents(cluster, named.length === 0 ? nodeAddresses : named),
  ]);
  return { ...maintenance, state, reached };
}

/**
 * Defragments one member. etcd is unresponsive during defragmentation, so the member's agent is first told not to
 * restart it.
 */
async function defragOne(
  { progress }: CommandContext,
  { credentials }: Maintenance,
  member: MemberState,
  link: NodeLink,
): Promise<Done> {
  const forMs = defragMsMax(member);
  const by = operatorName();
  const announce = (ms: number) => link.call('defrag.announce', { forMs: ms, by });
  const { freeBytes } = await announce(forMs).catch((error: unknown) => {
    throw nodeFailure(link.nodeAddress, error);
  });
  const trouble = freeSpaceBlocker(member, freeBytes);
  let over = true;
  try {
    if (trouble !== undefined)
      throw new Failure({
        exit: 'refused',
        what: trouble,
        ...refusals.noSpaceToDefragment({ node: member.node }),
      });
    return await progress.phase(`Defragment ${member.node}`, async ({ note }) => {
      note(
        `${sizeText(member.fileBytes ?? 0)}; the member will be unresponsive for up to ${forMs / 1_000} s`,
      );
      const began = performance.now();
      const after = await withMaintenanceClient(member.endpoint, credentials, async (maintenance) => {
        await maintenance.defragment(forMs);
        return maintenance.sizes();
      });
      return {
        node: member.node,
        beforeBytes: member.fileBytes ?? 0,
        afterBytes: after.fileBytes,
        ms: Math.round(performance.now() - began),
      };
    });
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    over = error.kind !== 'deadline';
    throw etcdFailure(
      error,
      `${member.node} did not confirm that defragmentation finished`,
      over
        ? refusals.memberUnhealthy({ node: member.node })
        : refusals.stillDefragmenting({ node: member.node }),
    );
  } finally {
    // Notify the agent that defragmentation has finished. Skip this if the request timed out, because etcd may still be
    // defragmenting.
    if (over) await announce(0).catch(() => {});
  }
}
