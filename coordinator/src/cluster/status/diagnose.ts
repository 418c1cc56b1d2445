/**
 * The one diagnosis. `status`, `explain`, `check` and the live views only select and format its result. This module has
 * no side effects.
 */

import {
  conditional,
  duringDrain,
  type Problem,
  sortBySeverity,
  type Verdict,
  waitAction,
} from '@etcd-agent/protocol';
import type { ExitCodeName } from '../../base/failure.js';
import { type ClusterSummary, clusterSummary } from './cluster-summary.js';
import { findBackupProblems } from './findings/backups.js';
import {
  findDifferentBuilds,
  findPendingChanges,
  findUnfinishedChange,
  shouldResumeFirst,
} from './findings/changes.js';
import { findClientNotes } from './findings/clients.js';
import { withDiskUsage } from './findings/disk-usage.js';
import { findHealingNotes } from './findings/healing.js';
import { findOutdatedNodes } from './findings/missed-change.js';
import { findNodeProblems } from './findings/nodes.js';
import { findPrecondition } from './findings/preconditions.js';
import type { ClusterProblem } from './findings/problem-ids.js';
import { findSecurityProblems, findTlsFailures } from './findings/security.js';
import { findStateDamage, findStateDirNotes } from './findings/state-dir.js';
import { findQuotaProblems, findRejectedWrites } from './findings/storage.js';
import { findUnreadFacts } from './findings/unread.js';
import type { ClusterStatusInputs } from './gather.js';
import { leastLossFirst, withQuorumWarnings } from './step-risks.js';

export interface Diagnosis extends ClusterSummary {
  readonly verdict: Verdict;
  /** Following the first action each time resolves them all. */
  readonly problems: readonly ClusterProblem[];
  /** The exit code of `status`. */
  readonly exit: ExitCodeName;
}

export function diagnose(facts: ClusterStatusInputs): Diagnosis {
  const summary = clusterSummary(facts);
  const drainedNode = summary.hasQuorum ? summary.drain?.node : undefined;
  // The damage may be the cause of any other problem.
  const problems = [...findStateDamage(summary), ...findProblems(summary)]
    .map((problem) => withDiskUsage(problem, summary.diskBudgets))
    .map((problem) =>
      afterRunningCommand(duringDrain(withQuorumWarnings(problem, summary), drainedNode), summary),
    );
  const isDegraded = problems.some(({ severity }) => severity !== 'note');
  const exit = summary.availability === 'ok' && isDegraded ? 'degraded' : summary.availability;
  return { ...summary, verdict: verdictOf(summary, exit), problems, exit };
}

function verdictOf({ hasQuorum, rejectsWrites }: ClusterSummary, exit: ExitCodeName): Verdict {
  if (exit === 'noQuorum') return 'down';
  if (!hasQuorum) return 'unknown';
  if (rejectsWrites) return 'rejectingWrites';
  return exit === 'ok' ? 'serving' : 'degraded';
}

function findProblems(summary: ClusterSummary): ClusterProblem[] {
  const { hosts, members, reports } = findNodeProblems(summary);
  const rejectedWrites = findRejectedWrites(summary, members);
  const precondition = findPrecondition(summary, hosts);
  if (precondition !== undefined)
    return [...rejectedWrites, ...precondition, ...findUnreadFacts(summary), ...findStateDirNotes(summary)];
  const isAutomatic = ({ action }: Problem) => action.kind === 'none';
  const manual = members.filter((problem) => !isAutomatic(problem));
  // Starting a member may end an outage sooner than repairing another host.
  const starts = manual.filter(({ id }) => !summary.hasQuorum && (id === 'etcdStopped' || id === 'etcdHung'));
  const resumesFirst = shouldResumeFirst(summary, hosts, members);
  const unfinished = findUnfinishedChange(summary, resumesFirst);
  // Each step is possible once the ones before it are done.
  return sortBySeverity([
    ...(resumesFirst ? unfinished : []),
    ...rejectedWrites,
    ...findOutdatedNodes(summary),
    ...leastLossFirst(
      [...starts, ...hosts, ...manual.filter((problem) => !starts.includes(problem))],
      summary,
    ),
    ...(resumesFirst ? [] : unfinished),
    ...findTlsFailures(summary),
    ...members.filter(isAutomatic),
    ...reports,
    ...findQuotaProblems(summary),
    ...findPendingChanges(summary),
    ...findSecurityProblems(summary),
    ...findBackupProblems(summary),
    ...findUnreadFacts(summary),
    ...findHealingNotes(summary),
    ...findDifferentBuilds(summary),
    ...findClientNotes(summary),
    ...findStateDirNotes(summary),
  ]);
}

/** A command can cause these on purpose, by stopping a member or rebooting its host. */
const plannedProblems = [
  'etcdStopped',
  'memberUnhealthy',
  'hostDown',
  'agentDown',
  'adoptionUnfinished',
  'rebuildUnfinished',
];

/** A running command also holds the lock that other commands need. */
function afterRunningCommand(problem: ClusterProblem, { facts }: ClusterSummary): ClusterProblem {
  const { id, action } = problem;
  const mustWait = action.kind === 'command' || plannedProblems.includes(id);
  if (facts.runningCommand === undefined || !mustWait) return problem;
  const fallback =
    action.condition === null ? conditional('if it fails or makes no progress', action) : action;
  return {
    ...problem,
    action: waitAction(`the command "${facts.runningCommand}" is still running`),
    alternatives: action.kind === 'none' ? [] : [fallback],
  };
}
