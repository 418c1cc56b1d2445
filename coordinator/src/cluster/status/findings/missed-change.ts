/** Finds the nodes that were down during a change, or that were reverted to before it. */
import { commandAction, problemOf } from '@etcd-agent/protocol';
import { resendTopologyCommand } from '../../../base/advice/apply-commands.js';
import { type ClusterSummary, namesOf } from '../cluster-summary.js';
import { hasHostFault, type NodeState } from '../node-states.js';
import type { ClusterProblem } from './problem-ids.js';
import { missedQuotaChange } from './storage.js';

const revocationLists = 'the revocation lists';

export function findOutdatedNodes({ facts, nodes, record }: ClusterSummary): ClusterProblem[] {
  const { missedChanges = [], unfinished, runningCommand, stateDir } = facts;
  // Finishing any of these updates the nodes.
  const pending = [unfinished, runningCommand, record?.adoption, missedQuotaChange(facts)];
  if (pending.some((each) => each !== undefined)) return [];
  const outdated = nodes.flatMap((node) => {
    // The host's fault comes first, and may keep the agent from storing the change.
    if (hasHostFault(node) && !node.serves) return [];
    const missed = missedChanges.find((each) => each.node === node.name);
    // A node that has missed a restore has its own problem.
    if (missed === undefined && facts.agents.olderSpecs.some((spec) => spec.node === node.name)) return [];
    const subjects = [...(missed?.subjects ?? [])];
    if (subjects.length === 0 && missed?.lacksKeyPins && missesRunningAgent(node, nodes))
      subjects.push("the agents' certificates");
    if (node.report?.lacksRevocations) subjects.push(revocationLists);
    return subjects.length === 0 ? [] : { name: node.name, subjects };
  });
  if (outdated.length === 0) return [];
  const subjects = new Set(outdated.flatMap((each) => each.subjects));
  return [
    problemOf('changeMissed', {
      nodes: namesOf(outdated),
      severity: 'warning',
      cause: 'the node has missed a change, because it was down or was reverted to an earlier copy',
      detail: `outdated: ${[...subjects].join(', ')}`,
      consequence: subjects.has(revocationLists)
        ? 'It may accept revoked certificates'
        : 'It uses the previous configuration, and may not recognize the other nodes',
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
