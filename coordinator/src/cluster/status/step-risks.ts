/**
 * Rates each suggested step by what it can cost. It reads the step's command, so that no finding can omit the rating.
 * This module has no side effects.
 */

import type { Action } from '@etcd-agent/protocol';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { type ClusterSummary, namesOf } from './cluster-summary.js';
import type { ClusterProblem } from './findings/problem-ids.js';

/** The task of these problems is to stop a process that may be serving as the node's member. */
const strayMembers = ['secondEtcd', 'duplicateHost'];

/** Keeps the order among steps of the same risk. */
export function leastLossFirst(
  problems: readonly ClusterProblem[],
  summary: ClusterSummary,
): ClusterProblem[] {
  const riskOf = (problem: ClusterProblem): number => {
    if (losesWrites(problem.action)) return 2;
    return neededMembers(problem, problem.action, summary).length > 0 ? 1 : 0;
  };
  return problems.toSorted((a, b) => riskOf(a) - riskOf(b));
}

export function withQuorumWarnings(problem: ClusterProblem, summary: ClusterSummary): ClusterProblem {
  const warn = (action: Action): Action => {
    const needed = neededMembers(problem, action, summary);
    if (needed.length === 0) return action;
    const separator = / {3}# .*$/.test(action.text) ? '; ' : '   # ';
    return {
      ...action,
      text: `${action.text}${separator}the quorum needs ${needed.join(', ')}, so this would cause an outage`,
    };
  };
  return { ...problem, action: warn(problem.action), alternatives: problem.alternatives.map(warn) };
}

export function losesWrites(action: Action): boolean {
  return subcommandsOf(action).some((words) => /^(recover|restore)\b(?! --resume)/.test(words));
}

/** Returns the serving voters that the step stops, if the quorum cannot spare them. */
function neededMembers(problem: ClusterProblem, action: Action, { nodes, quorum }: ClusterSummary): string[] {
  const serving = namesOf(nodes.filter(({ serves, isVoter }) => serves && isVoter));
  const subcommands = subcommandsOf(action);
  const stopped = [
    ...subcommands.flatMap((words) => stoppedBy(words, problem, serving)),
    ...(/systemctl (stop|restart|disable --now) (etcd-agent )?etcd(?!-)/.test(action.command ?? '')
      ? action.hosts
      : []),
    ...(strayMembers.includes(problem.id) && action.kind === 'task' ? problem.nodes : []),
  ];
  const affected = serving.filter((name) => stopped.includes(name));
  // The coordinator stops one member at a time.
  const atOnce = subcommands.length > 0 ? 1 : affected.length;
  return atOnce > quorum.tolerates ? affected : [];
}

function stoppedBy(
  subcommand: string,
  { nodes }: ClusterProblem,
  serving: readonly string[],
): readonly string[] {
  if (/^(restart --pending|quota set)\b/.test(subcommand)) return nodes.length > 0 ? nodes : serving;
  return /^(?:restart|member replace|member remove) (.*)/.exec(subcommand)?.[1]?.split(' ') ?? [];
}

function subcommandsOf({ command }: Action): string[] {
  const prefix = `${coordinator()} `;
  return (command ?? '')
    .split(' && ')
    .filter((line) => line.startsWith(prefix))
    .map((line) => line.slice(prefix.length));
}
