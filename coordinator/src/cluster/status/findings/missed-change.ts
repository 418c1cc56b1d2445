/** Finds the nodes that were down during a change, or that were reverted to before it. */
import { commandAction, problemOf } from '@etcd-agent/protocol';
import { resendTopologyCommand } from '../../../base/advice/apply-commands.js';
import { type ClusterSummary, namesOf } from '../cluster-summary.js';
import { hasHostFault, type NodeState } from '../node-states.js';
import type { ClusterProblem } from './problem-ids.js';
import { missedQuotaChange } from './storage.js';

export function findOutdatedNodes({ facts, nodes, record }: ClusterSummary): ClusterProblem[] {
  const { missedChanges = [], unfinished, runningCommand, stateDir } = facts;
  // Finishing any of these updates the nodes.
  const pending = [unfinished, runningCommand, record?.adoption, missedQuotaChange(facts)];
  if (pending.some((each) => each !== undefined)) return [];
  const outdated = missedChanges.flatMap(({ node: name, subjects, lacksKeyPins }) => {
    const node = nodes.find((each) => each.name === name);
    // The host's fault comes first, and may keep the agent from storing the change.
    if (node === undefined || (hasHostFault(node) && !node.serves)) return [];
    if (subjects.length > 0) return { name, subjects };
    return lacksKeyPins && missesRunningAgent(node, nodes)
      ? { name, subjects: ["the agents' certificates"] }
      : [];
  });
  if (outdated.length === 0) return [];
  return [
    problemOf('changeMissed', {
      nodes: namesOf(outdated),
      severity: 'warning',
      cause: 'the node has missed a change, because it was down or was reverted to an earlier copy',
      detail: `outdated: ${[...new Set(outdated.flatMap(({ subjects }) => subjects))].join(', ')}`,
      consequence: 'It uses the previous configuration, and may not recognize the other nodes',
      actions: [
        commandAction(resendTopologyCommand(stateDir?.topologyFile), 'sends the current configuration'),
      ],
    }),
  ];
}

function missesRunningAgent({ report }: NodeState, nodes: readonly NodeState[]): boolean {
  const running = namesOf(nodes.filter((node) => node.report !== undefined));
  return report?.view?.sights.some(({ node, agent }) => agent !== 'up' && running.includes(node)) ?? false;
}
