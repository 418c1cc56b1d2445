/** `coordinator restart [NODE...]`: restarts members one at a time, the leader last, after it has handed over. */
import { localAddresses } from '@etcd-agent/platform';
import type { PendingRestart } from '@etcd-agent/protocol';
import { coordinator, sameCommand } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { withAgents } from '../../cluster/core/ask-agents.js';
import { nodeAddressOf } from '../../cluster/core/open-cluster.js';
import { type Maintenance, openMaintenance } from '../../cluster/core/open-maintenance.js';
import { isPending, pendingRestarts, pendingText } from '../../cluster/core/pending-restarts.js';
import type { ClusterState } from '../../cluster/core/plan/member-states.js';
import { publishToAll } from '../../cluster/core/publish-specs.js';
import type { Reached } from '../../cluster/link/connect.js';
import { leaderLast } from '../../operations/rolling/plan/next-member.js';
import { refuseRestarts } from '../../operations/rolling/refuse-restarts.js';
import { type Canary, outageText, restartMembers } from '../../operations/rolling/restart-members.js';
import { runLocked } from '../../store/audit/operation.js';
import { table } from '../output/table.js';
import { agree, refuseChanged } from './ask.js';

export interface RestartFlags {
  readonly nodes: readonly string[];
  /** Only members that run without something that their next start takes. */
  readonly pending: boolean;
  /** Whole hosts, for the updates of their system. */
  readonly reboot: boolean;
  readonly canary: string | undefined;
  readonly soakMs: number;
  readonly dryRun: boolean;
  readonly yes: boolean;
}

export async function restart(context: CommandContext, flags: RestartFlags): Promise<View> {
  const maintenance = await openMaintenance(context.stateDir);
  const { cluster, nodeAddresses } = maintenance;
  for (const node of [...flags.nodes, ...(flags.canary === undefined ? [] : [flags.canary])])
    nodeAddressOf(cluster, node, 'restart');
  return withAgents(cluster, nodeAddresses, async (reached) => {
    if (reached.failures[0] !== undefined) throw reached.failures[0].failure;
    const pending = await pendingRestarts(reached);
    const nodes = chosen(maintenance, flags, pending);
    if (nodes.length === 0)
      return {
        document: { kind: 'Restart', outcome: 'nothingToDo', members: [] },
        table: 'no member waits for a restart',
      };
    if (flags.reboot) refuseOwnHost(maintenance, nodes);
    const before = await maintenance.observe();
    await refuseRestarts(maintenance, before, { nodes, reached, what: 'no member is restarted now' });
    const planned = planView(nodes, before, pending);
    if (flags.dryRun) return planned;
    await agree(questionOf(maintenance, nodes, flags.reboot), flags.yes);
    await carryOut(context, maintenance, reached, flags, nodes);
    return {
      document: { ...planned.document, kind: 'Restart', outcome: 'done' },
      table: `restarted: ${nodes.join(', ')}`,
    };
  });
}

function chosen(
  { nodeAddresses }: Maintenance,
  { nodes, pending }: RestartFlags,
  waiting: ReadonlyMap<string, PendingRestart>,
): string[] {
  const named = nodes.length === 0 ? nodeAddresses.map(({ name }) => name) : [...new Set(nodes)];
  const waits = (node: string) => {
    const each = waiting.get(node);
    return each !== undefined && isPending(each);
  };
  return pending ? named.filter(waits) : named;
}

/** This command would end with its host. */
function refuseOwnHost({ nodeAddresses }: Maintenance, nodes: readonly string[]): void {
  const here = localAddresses().map(({ address }) => address);
  const own = nodeAddresses.filter(({ name, address }) => nodes.includes(name) && here.includes(address));
  if (own.length === 0) return;
  const names = own.map(({ name }) => name);
  throw new Failure({
    exit: 'usage',
    what: `this command runs on the host of ${names.join(', ')}, and would end with it`,
    ...refusals.ownHost({ others: nodes.filter((node) => !names.includes(node)) }),
  });
}

function questionOf(
  { cluster, nodeAddresses }: Maintenance,
  nodes: readonly string[],
  reboot: boolean,
): string {
  return `${outageText(nodeAddresses)}Restart ${reboot ? 'the hosts ' : ''}${nodes.join(', ')} of ${cluster.topology.name}${nodes.length === 1 ? '' : ', one at a time'}?`;
}

async function carryOut(
  context: CommandContext,
  asked: Maintenance,
  reached: Reached,
  { pending, reboot, canary, soakMs, yes }: RestartFlags,
  nodes: readonly string[],
): Promise<void> {
  const options = `${pending ? ' --pending' : ''}${reboot ? ' --reboot' : ''}${yes ? ' --yes' : ''}`;
  const resume = (remaining: readonly string[]) =>
    `${coordinator()} restart ${remaining.join(' ')}${options}`;
  const trial: Canary | undefined = canary === undefined ? undefined : { node: canary, soakMs };
  await runLocked(
    asked.cluster.state,
    {
      action: 'restart',
      nodes,
      plan: ['restart one member at a time, the leader last, after it has handed over'],
      resume: resume(nodes),
    },
    async (operation) => {
      // Read again: another command may have had the lock.
      const maintenance = await openMaintenance(context.stateDir);
      const { cluster, record } = maintenance;
      refuseChanged(asked.nodeAddresses, maintenance.nodeAddresses);
      // An agent that was away while settings changed gets them before its etcd starts.
      const { generation } = await publishToAll(cluster, record, reached);
      await restartMembers(context, {
        ...{ maintenance, reached, generation, nodes, canary: trial, hosts: reboot, operation, resume },
      });
    },
  );
}

function planView(
  nodes: readonly string[],
  { members }: ClusterState,
  pending: ReadonlyMap<string, PendingRestart>,
): View {
  const order = leaderLast(members, nodes);
  return {
    document: {
      kind: 'Restart',
      outcome: 'planned',
      members: order.map(({ node }) => ({ node, pending: pending.get(node) ?? null })),
    },
    table: table(
      ['NODE', 'PENDING', 'LEADER'],
      order.map(({ node, isLeader }) => {
        const waits = pending.get(node);
        return [
          node,
          waits === undefined ? 'not known' : pendingText(waits),
          isLeader === true && members.length > 1 ? 'hands over before' : '',
        ];
      }),
    ),
    notes: ['in this order, one at a time; nothing was changed', `next: ${sameCommand()}`],
  };
}
