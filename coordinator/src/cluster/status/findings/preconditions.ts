/** Problems that make the rest of the diagnosis unreliable, and therefore replace it. */

import { conditional, problemOf, taskAction } from '@etcd-agent/protocol';
import { suggestedBootstrapCommand } from '../../../base/advice/apply-commands.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { type ClusterSummary, isPartlyAdopted } from '../cluster-summary.js';
import { advisedActions, coordinatorAction } from './actions.js';
import { outageSeverity } from './outage.js';
import type { ClusterProblem } from './problem-ids.js';
import { disputedQuorumProblem } from './unread.js';

/** @param hosts the unreachable agents, which most of the remedies need */
export function findPrecondition(
  summary: ClusterSummary,
  hosts: readonly ClusterProblem[],
): ClusterProblem[] | undefined {
  const { facts, record, trust, availability } = summary;
  if (record !== undefined && facts.stateDir?.isRebuilding) return [unfinishedRebuild(summary)];
  if (trust.stateOutdated) return [outdatedCa(summary)];
  if (summary.isQuorumDisputed) return [disputedQuorumProblem(summary)];
  // The hosts may only have moved, unless the agents' newer addresses show no quorum either.
  if (facts.stale !== undefined && 'retired' in facts.stale) return [movedCluster(facts.stale.retired)];
  if (facts.stale !== undefined)
    return [...(availability === 'noQuorum' ? hosts : []), staleState(facts.stale)];
  if (record === undefined) return [...hosts, notBootstrapped(summary)];
  return isPartlyAdopted(record) ? [...hosts, partialAdoption()] : undefined;
}

function unfinishedRebuild({ facts, availability }: ClusterSummary): ClusterProblem {
  const { next } = refusalAdvice.restoreRebuilt({
    hasS3: facts.stateDir?.backup !== undefined,
    hasLog: facts.cluster.topology.snapshots?.continuous,
  });
  return problemOf('rebuildUnfinished', {
    severity: availability === 'ok' ? 'note' : 'critical',
    cause: 'the cluster is being rebuilt',
    consequence: 'Its data has not been restored yet',
    actions: advisedActions(facts.operation?.resume ?? next),
  });
}

function outdatedCa(summary: ClusterSummary): ClusterProblem {
  const { cause, next } = refusalAdvice.stateCaOutdated();
  return problemOf('stateCaOutdated', {
    severity: outageSeverity(summary),
    cause: `this state directory is outdated: ${cause}`,
    consequence: 'It cannot manage the cluster',
    actions: advisedActions(next),
  });
}

function staleState({
  generation,
  agentGeneration,
}: Record<'generation' | 'agentGeneration', number>): ClusterProblem {
  const { cause, next } = refusalAdvice.stateStale();
  return problemOf('stateStale', {
    severity: 'warning',
    cause: `this state directory is stale: it has configuration generation ${generation}, but the agents have ${agentGeneration === generation ? 'other content under that number' : agentGeneration}`,
    detail: cause,
    consequence: 'It cannot change or fully diagnose the cluster',
    actions: advisedActions(next),
  });
}

function movedCluster(retired: readonly string[]): ClusterProblem {
  return problemOf('stateStale', {
    severity: 'warning',
    cause: `this state directory is outdated: another one has removed ${retired.join(', ')} from the cluster`,
    consequence: 'It does not know the current hosts',
    actions: advisedActions(refusalAdvice.clusterMoved().next),
  });
}

function notBootstrapped({ facts, agents }: ClusterSummary): ClusterProblem {
  const [bootstrap] = advisedActions(
    facts.unfinished?.next ?? suggestedBootstrapCommand(facts.stateDir?.isRebuilding === true),
  );
  const isRunning = agents.some(({ state }) => state === 'active');
  const adopt = conditional(
    'to keep the etcd cluster that runs on these hosts',
    coordinatorAction('adopt take'),
  );
  return problemOf('notBootstrapped', {
    severity: 'warning',
    cause: 'the cluster has not been bootstrapped yet',
    detail: facts.stateDir?.isRebuilding
      ? `the cluster is being rebuilt; ${refusalAdvice.undoRebuild().next}`
      : undefined,
    consequence: 'The agents manage no etcd',
    actions: isRunning ? [adopt, conditional('for a new cluster', bootstrap)] : [bootstrap],
  });
}

function partialAdoption(): ClusterProblem {
  return problemOf('adoptionUnfinished', {
    severity: 'warning',
    cause: 'the adoption has taken only some of the nodes',
    consequence: 'Healing is off',
    actions: [
      taskAction([], 'with the connection options of the cluster', `${coordinator()} adopt take`),
      conditional('to go back', coordinatorAction('adopt undo')),
    ],
  });
}
