/** Describes each agent's activity for the live views. A fault is shown on the node that has it, whichever agent reports it. */
import {
  type HealStatus,
  needsOperator,
  nodesWithRepeatedOutages,
  type WaitReason,
} from '@etcd-agent/protocol';
import type { LiveAgentActivity } from '../../cluster/live/document.js';
import { linkState } from '../../cluster/live/network.js';
import { repairProgressText } from '../../cluster/status/healing-text.js';
import type { Reachability } from '../../cluster/status/reachability.js';

export interface ActivityInputs {
  /** One for each agent that responded. */
  readonly statuses: readonly HealStatus[];
  readonly reachability: readonly Pick<Reachability, 'node' | 'agent' | 'etcd'>[];
  readonly hasQuorum: boolean;
  readonly isCommandRunning: boolean;
  readonly drainedNode?: string | undefined;
  readonly now: Date;
}

/** Returns undefined if the node's agent did not respond, and the other agents do not report its host as down. */
export function nodeActivity(name: string, inputs: ActivityInputs): LiveAgentActivity | undefined {
  const { statuses, reachability, hasQuorum, isCommandRunning, drainedNode, now } = inputs;
  const status = statuses.find(({ node }) => node === name);
  if (status === undefined) {
    if (!isHostDown(name, inputs)) return undefined;
    const isPlanned =
      hasQuorum && (isCommandRunning || name === drainedNode || statuses.some(({ pause }) => pause !== null));
    return { kind: 'unknown', needsPerson: !isPlanned, text: 'the other agents cannot reach this host' };
  }
  const reportedByOthers = statuses
    .flatMap(({ waiting }) => waiting)
    .filter((wait) => nodesWithRepeatedOutages([wait]).includes(name));
  const waiting = [...status.waiting.filter((wait) => !isAboutOtherHosts(wait)), ...reportedByOthers];
  const awaitsHosts = !hasQuorum && reachability.some(({ node }) => isHostDown(node, inputs));
  return agentActivity({ ...status, waiting }, now, awaitsHosts);
}

/** `awaitsHosts` means that hosts that are down explain a lost quorum. */
export function agentActivity(status: HealStatus, now: Date, awaitsHosts = false): LiveAgentActivity {
  const { repair, pause, policy, next } = status;
  // Slowness is shown as the member's state, and blocks no work of the agent.
  const waiting = status.waiting.filter(({ rule }) => rule !== 'slowMember');
  if (repair !== null) {
    const { rule, stage, startedAt } = repair;
    const forMs = Math.max(0, now.getTime() - Date.parse(startedAt));
    return { kind: 'repairing', rule, stage, forMs, text: repairProgressText(repair, now) };
  }
  if (pause !== null)
    return {
      kind: 'paused',
      text: `until ${pause.until.slice(0, 16).replace('T', ' ')} UTC: ${pause.reason}`,
    };
  if (policy?.mode === 'watch') return { kind: 'watchOnly', text: 'reports faults without repairing them' };
  if (next !== null) return { kind: 'acting', text: next.why };
  // Later waits are usually symptoms, and the problems cover the others.
  const isBlocked = (wait: WaitReason): boolean =>
    needsOperator(wait) && !(awaitsHosts && wait.rule === 'quorumLost');
  const wait = waiting.find(isBlocked) ?? waiting[0];
  if (wait !== undefined) return { kind: 'waiting', needsPerson: isBlocked(wait), text: wait.reason };
  return { kind: 'idle', text: policy === null ? 'not configured yet' : 'nothing to repair' };
}

/** With `linkDown`, another agent reaches the host, so the fault may be the reporter's. */
function isAboutOtherHosts({ rule, cause }: WaitReason): boolean {
  return rule === 'repeatedOutages' || (rule === 'hostSilent' && cause !== 'linkDown');
}

function isHostDown(name: string, { statuses, reachability }: ActivityInputs): boolean {
  if (statuses.some(({ node }) => node === name)) return false;
  const links = reachability.filter(({ node }) => node === name).map(linkState);
  return links.includes('down') && links.every((state) => state === 'down' || state === 'unknown');
}
