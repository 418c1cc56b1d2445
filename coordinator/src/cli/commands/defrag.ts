/** `coordinator defrag [NODE...]`: members write their files anew without gaps, one at a time, the leader last. */
import { EtcdError } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import { coordinator, sameCommand } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { withAgents } from '../../cluster/core/ask-agents.js';
import { etcdFailure } from '../../cluster/core/etcd-failure.js';
import { withMaintenanceClient } from '../../cluster/core/observe-members.js';
import { nodeAddressOf } from '../../cluster/core/open-cluster.js';
import { type Maintenance, openMaintenance } from '../../cluster/core/open-maintenance.js';
import type { ClusterState, MemberState } from '../../cluster/core/plan/member-states.js';
import { nodeFailure } from '../../cluster/link/dial-error.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import {
  defragMsMax,
  freeSpaceBlocker,
  versionBlockers,
} from '../../operations/maintenance/plan/defrag-rules.js';
import { oneMemberAtATime } from '../../operations/rolling/one-member-at-a-time.js';
import { blockers, leaderLast, withoutNodes } from '../../operations/rolling/plan/next-member.js';
import { connectWith } from '../../operations/rolling/transfer-leadership.js';
import { runLocked } from '../../store/audit/operation.js';
import { operatorName } from '../../store/audit/operator.js';
import { memberSizes, size } from '../output/maintenance.js';
import { table } from '../output/table.js';

export interface DefragFlags {
  readonly nodes: readonly string[];
  /** In spite of a version with a known defect. */
  readonly force: boolean;
  readonly dryRun: boolean;
  /** In spite of members that are down: etcd may take no writes while one of the others is at it. */
  readonly yes: boolean;
}

interface Done {
  readonly node: string;
  readonly beforeBytes: number;
  readonly afterBytes: number;
  readonly ms: number;
}

export async function defrag(
  context: CommandContext,
  { nodes, force, dryRun, yes }: DefragFlags,
): Promise<View> {
  const maintenance = await openMaintenance(context.stateDir);
  const { cluster, nodeAddresses, credentials } = maintenance;
  for (const node of nodes) nodeAddressOf(cluster, node, 'defrag');
  const all = await maintenance.observe();
  const down = downOf(all);
  const left = yes ? downOf(all, nodes) : [];
  const look = async () => withoutNodes(await maintenance.observe(), left);
  const before = withoutNodes(all, left);
  const wanted = (nodes.length === 0 ? nodeAddresses.map(({ name }) => name) : [...new Set(nodes)]).filter(
    (node) => !left.includes(node),
  );
  const more = ({ members }: { readonly members: readonly MemberState[] }) =>
    versionBlockers(
      members.filter(({ node }) => wanted.includes(node)),
      force,
    );
  const against = [...blockers(before), ...more(before)];
  if (against.length > 0 || dryRun) {
    const wouldDo = blockers(withoutNodes(all, down)).length === 0 && more(before).length === 0;
    return planView(wanted, before.members, against, wouldDo);
  }
  const options = `${force ? ' --force' : ''}${yes ? ' --yes' : ''}`;
  const done: Done[] = [];
  await runLocked(
    cluster.state,
    {
      action: 'defrag',
      nodes: wanted,
      plan: ['one member at a time, the leader last, after it has handed over'],
      before: { members: memberSizes(before.members) },
      resume: `${coordinator()} defrag ${wanted.join(' ')}${options}`,
    },
    (operation) =>
      withAgents(
        cluster,
        nodeAddresses.filter(({ name }) => wanted.includes(name)),
        ({ links, failures }) => {
          if (failures[0] !== undefined) throw failures[0].failure;
          return oneMemberAtATime({
            nodes: wanted,
            operation,
            observe: look,
            cancellation: context.cancellation,
            connect: connectWith(credentials),
            clock: systemClock,
            verb: 'defragment',
            moreBlockers: more,
            resume: (remaining) => `${coordinator()} defrag ${remaining.join(' ')}${options}`,
            changeMember: async (member) => {
              const link = links.find(({ nodeAddress }) => nodeAddress.name === member.node)!;
              done.push(await defragOne(context, maintenance, member, link));
            },
          });
        },
      ),
    () => ({ done }),
  );
  return {
    document: { kind: 'Defrag', outcome: 'done', members: done },
    table: table(
      ['NODE', 'BEFORE', 'AFTER', 'TOOK'],
      done.map(({ node, beforeBytes, afterBytes, ms }) => [
        node,
        size(beforeBytes),
        size(afterBytes),
        `${(ms / 1000).toFixed(1)} s`,
      ]),
    ),
    notes: before.alarms.some(({ type }) => type === 'NOSPACE')
      ? [`next: ${refusals.spaceFreed().next}`]
      : [],
  };
}

/**
 * Nodes that are down while the others have a quorum; none where nobody answers. Those that were `named` are not among them: what was
 * asked for by name is done or refused.
 */
export function downOf({ members }: Pick<ClusterState, 'members'>, named: readonly string[] = []): string[] {
  return members.some(({ healthy }) => healthy)
    ? members.filter(({ node, healthy }) => !healthy && !named.includes(node)).map(({ node }) => node)
    : [];
}

/** The agent is told first: an etcd that defragments does not answer, and is not to be restarted for that. */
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
      note(`${size(member.fileBytes)}; it does not answer meanwhile, for up to ${forMs / 1_000} s`);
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
      `${member.node} did not say that it has defragmented its database`,
      over
        ? refusals.memberUnhealthy({ node: member.node })
        : refusals.stillDefragmenting({ node: member.node }),
    );
  } finally {
    // One that may be at it still stays explained until its time is over.
    if (over) await announce(0).catch(() => {});
  }
}

function planView(
  wanted: readonly string[],
  members: readonly MemberState[],
  against: readonly string[],
  /** Members that are down are all that speaks against it. */
  wouldDo: boolean,
): View {
  const order = leaderLast(members, wanted);
  if (against.length > 0)
    throw new Failure({
      exit: 'refused',
      what: 'no member is defragmented now: it takes a member out of service',
      where: against,
      ...(wouldDo ? refusals.othersDown() : refusals.onlyWhenHealthy()),
    });
  return {
    document: {
      kind: 'Defrag',
      outcome: 'planned',
      order: order.map(({ node }) => node),
      members: memberSizes(members),
    },
    table: table(
      ['NODE', 'DB SIZE', 'IN USE', 'LEADER'],
      order.map(({ node, fileBytes, usedBytes, isLeader }) => [
        node,
        size(fileBytes),
        size(usedBytes),
        isLeader === true ? 'hands over before' : '',
      ]),
    ),
    notes: ['in this order, one at a time; nothing was changed', `next: ${sameCommand()}`],
  };
}
