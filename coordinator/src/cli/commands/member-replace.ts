/**
 * `coordinator member replace NODE`: asks the node's own agent to take its member out and in again, and watches it. A node
 * that was removed on purpose is wanted again by this.
 */
import { systemClock } from '@etcd-agent/platform';
import { adviceOn } from '../../base/advice/advice.js';
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { withAgents } from '../../cluster/core/ask-agents.js';
import { finishedRecord } from '../../cluster/core/finished-record.js';
import { type Cluster, credentialsOf, nodeAddressOf, openCluster } from '../../cluster/core/open-cluster.js';
import { nodeFailure } from '../../cluster/link/dial-error.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { reachNode } from '../../cluster/link/reach-node.js';
import { followRepair, type RepairResult } from '../../operations/members/follow-repair.js';
import {
  markWanted,
  type ReplacementAnswer,
  requestReplacement,
} from '../../operations/members/request-replacement.js';
import { operatorName } from '../../store/audit/operator.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { guardTable } from '../output/healing.js';
import { ask as askPerson } from './ask.js';
import type { MemberChangeFlags } from './member-remove.js';

export interface ReplaceFlags extends MemberChangeFlags {
  /** How long the repair may be watched; it goes on without a watcher. */
  readonly timeoutMs: number;
}

export async function memberReplace(
  { stateDir, progress }: CommandContext,
  node: string,
  flags: ReplaceFlags,
): Promise<View> {
  const cluster = await openCluster(stateDir);
  const nodeAddress = nodeAddressOf(cluster, node, 'member replace');
  const isWanted = !(await finishedRecord(cluster)).unwanted.includes(node);
  const plan = await onAgent(cluster, nodeAddress, (link) => askReplace(link, true));
  // An agent that was told it is not wanted refuses for that alone: it has to hear otherwise first.
  const isRefused = isWanted && plan.guards.some(({ ok }) => !ok);
  if (flags.dryRun || isRefused) return plannedView(node, plan, isRefused, isWanted);
  if (!flags.yes) {
    process.stderr.write(`${planText(plan)}\n`);
    if (!(await askPerson(`Replace the member of ${node}?`)))
      return { ...plannedView(node, plan, false, isWanted), exit: 'failed' };
  }
  if (!isWanted) await notifyAgain(cluster, node);
  const status = () => onAgent(cluster, nodeAddress, (link) => link.call('heal.status', {}));
  const before = await status();
  const ask = () => onAgent(cluster, nodeAddress, (link) => askReplace(link, false));
  const asked = await requestReplacement(cluster, node, { ask, status, before });
  if (asked !== 'begun' && !asked.accepted) {
    const view = plannedView(node, asked, true, true);
    const wanted = `${node} is wanted again: its agent brings it back by itself as soon as the guards hold`;
    return isWanted ? view : { ...view, notes: [wanted, ...(view.notes ?? [])] };
  }
  const end = await progress.phase(`Replace the member of ${node}`, (report) =>
    followRepair({
      ask: status,
      before,
      timeoutMs: flags.timeoutMs,
      note: report.note,
      clock: systemClock,
    }),
  );
  return endView(node, end);
}

async function notifyAgain({ state }: Cluster, node: string): Promise<void> {
  return state.whileLocked('coordinator member replace', async () => {
    // Read again: while a person thought, an apply may have changed what agents are to be told.
    const cluster = await openCluster(state.path);
    await withAgents(cluster, cluster.nodeAddresses, (reached) => markWanted(cluster, node, reached));
  });
}

/** A link of its own for every question: the agent may be restarted in between. */
async function onAgent<T>(
  cluster: Cluster,
  nodeAddress: NodeAddress,
  act: (link: NodeLink) => Promise<T>,
): Promise<T> {
  const { state, topology } = cluster;
  const options = {
    state,
    cluster: topology.name,
    credentials: await credentialsOf(cluster),
    mayEnrol: false,
  };
  try {
    const link = await reachNode(nodeAddress, options);
    try {
      return await act(link);
    } finally {
      link.close();
    }
  } catch (error) {
    throw nodeFailure(nodeAddress, error);
  }
}

function askReplace(link: NodeLink, dryRun: boolean) {
  return link.call('member.replace', { dryRun, by: operatorName() });
}

function plannedView(node: string, plan: ReplacementAnswer, isRefused: boolean, isWanted: boolean): View {
  return {
    document: { kind: 'MemberReplace', outcome: isRefused ? 'refused' : 'planned', node, ...plan },
    table: planText(plan),
    exit: isRefused ? 'refused' : 'ok',
    notes: [
      ...(isWanted ? [] : [`${node} was removed on purpose: it would be wanted again first`]),
      ...(isRefused ? [`next: ${refusals.memberUnhealthy({ node }).next}`] : ['nothing was changed']),
      ...(plan.guards.some(({ guard, ok }) => !ok && guard === 'notFlapping')
        ? adviceOn('notFlapping', { node }).next
        : []),
    ],
  };
}

function planText({ guards, steps }: ReplacementAnswer): string {
  const numbered = steps.map((step, index) => `${String(index + 1).padStart(2)}. ${step}`);
  return [guardTable(guards), ...(numbered.length === 0 ? [] : ['', ...numbered])].join('\n');
}

function endView(node: string, end: RepairResult): View {
  if (end.kind === 'healthy') {
    const { oldMemberId, newMemberId } = end;
    return {
      document: { kind: 'MemberReplace', outcome: 'healthy', node, oldMemberId, newMemberId },
      table: `${node} is healthy: member ${oldMemberId} -> ${newMemberId}`,
      notes: [`next: ${coordinator()} status`],
    };
  }
  throw new Failure({
    exit: 'failed',
    what:
      end.kind === 'failed'
        ? `the repair of ${node} did not come to its end`
        : `the repair of ${node} is not over yet; it goes on without being watched`,
    cause: end.why,
    ...refusals.repairNotEnded({ node }),
  });
}
