/** Explains why `recover` refused to run. Also formats the recovery plan for JSON and YAML output. */

import { problemLines } from '@etcd-agent/protocol';
import { readdressAdvice } from '../../../base/advice/advice.js';
import { nextStep, type OutputNote } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { restoreCopiesAdvice } from '../../../base/advice/salvage-copies.js';
import { coordinator, rerunCommand } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandView } from '../../../base/view.js';
import type { ClusterProblem } from '../../../cluster/status/findings/problem-ids.js';
import { losesWrites } from '../../../cluster/status/step-risks.js';
import { describeDataLoss } from '../../../operations/recovery/lost-quorum/plan/data-loss.js';
import type {
  ObservedDisks,
  QuorumRecoveryDecision,
  RecoveryCandidate,
  RecoveryPlan,
  SalvageRecoveryPlan,
} from '../../../operations/recovery/lost-quorum/plan/plan-recover.js';
import type { RecoveryReport } from '../../../operations/recovery/lost-quorum/plan/refuse-recovery.js';
import { chosenNode } from '../../../operations/recovery/lost-quorum/plan/steps.js';
import { survivorTable } from './recover-view.js';

/**
 * Explains why recovery was refused and what to do instead.
 * @param problems the diagnosis of `status`
 */
export function recoveryRefusedView(
  cluster: string,
  plan: Exclude<RecoveryReport, RecoveryPlan>,
  problems: readonly ClusterProblem[] = [],
): CommandView {
  const { notes = [], ...view } = describeRefusal(cluster, plan);
  if (problems.length === 0 || (plan.kind === 'start' && plan.fork !== undefined)) return { ...view, notes };
  // The refusal of a start has no step of its own. The others end with the step that loses data.
  const own = plan.kind === 'start' ? [] : notes;
  const diagnosis = problems.flatMap((problem) =>
    problemLines({ ...problem, alternatives: problem.alternatives.filter((each) => !losesWrites(each)) }),
  );
  return {
    ...view,
    document: view.document && { ...view.document, problems },
    notes: [...diagnosis, ...own],
  };
}

function describeRefusal(cluster: string, plan: Exclude<RecoveryReport, RecoveryPlan>): CommandView {
  switch (plan.kind) {
    case 'start':
      return {
        document: {
          ...recoveryDocument(cluster, plan),
          start: plan.intact,
          ...(plan.fork && { fork: plan.fork }),
        },
        table: `${startText(cluster, plan)}\n\n${survivorTable(plan)}`,
        exit: 'refused',
        notes: plan.fork === undefined ? startNotes(plan) : forkNotes(plan),
      };
    case 'silent':
      return {
        document: { ...recoveryDocument(cluster, plan), missing: plan.missing },
        table: [
          `${plan.missing.join(', ')} ${slowNodes(plan).length === 0 ? 'cannot be reached' : 'did not respond'}, so the data on their disks is unknown.`,
          '',
          survivorTable(plan),
        ].join('\n'),
        exit: 'refused',
        notes: [
          nextStep(
            survivorsUnreachableAdvice({ nodes: plan.missing, enough: plan.enough, slow: slowNodes(plan) }),
          ),
          warning(
            'unknown',
            'if the hosts passed to --without can still reach each other, they may keep acknowledging writes, which will be lost; make sure that they are powered off',
          ),
        ],
      };
    case 'noData':
      return {
        document: { ...recoveryDocument(cluster, plan), aside: plan.aside },
        table: [
          `No reachable node has usable data for cluster ${cluster}.`,
          '',
          survivorTable(plan),
          ...plan.aside.map(
            ({ node, path, at }) => `${node}: this cluster's data was moved aside at ${at}: ${path}`,
          ),
        ].join('\n'),
        exit: 'refused',
        notes: [nextStep(noSurvivorAdvice(plan))],
      };
  }
}

function slowNodes({ silent }: ObservedDisks): string[] {
  return silent.filter(({ isSlow, givenUp }) => isSlow && !givenUp).map(({ node }) => node);
}

function startText(
  cluster: string,
  { intact, voters, fork }: Extract<QuorumRecoveryDecision, { kind: 'start' }>,
): string {
  if (fork !== undefined)
    return [
      `Cluster ${cluster} lost its quorum, and its raft log has forked: ${fork}.`,
      'Starting the members keeps the writes of only one side.',
    ].join('\n');
  const names = intact.map(({ node }) => node).join(', ');
  const allRun = intact.every(({ runs }) => runs);
  return [
    `Cluster ${cluster} lost its quorum, but the data is intact on ${intact.length} of ${voters.length} voters (${names}).`,
    allRun
      ? 'These members are running but cannot elect a leader. A recovery would lose writes unnecessarily.'
      : 'Start these members to restore the cluster with no data loss. A recovery would lose writes unnecessarily.',
  ].join('\n');
}

function startNotes({ intact }: Extract<QuorumRecoveryDecision, { kind: 'start' }>): OutputNote[] {
  const commands = [...new Set(intact.flatMap((each) => each.commands))];
  const next =
    commands.length > 0
      ? commands
      : intact.slice(0, 1).map(({ node }) => refusalAdvice.memberUnhealthy({ node }).next);
  return [...next.map(nextStep), `then: ${coordinator()} status`];
}

function forkNotes({ dataDirs }: ObservedDisks): OutputNote[] {
  return dataDirs.map((dataDir) =>
    nextStep(`to keep the writes on ${dataDir.node}, ${restoreCopiesAdvice([dataDir])}`),
  );
}

export function recoveryDocument(cluster: string, plan: RecoveryReport) {
  return {
    kind: 'RecoverPlan' as const,
    cluster,
    outcome: plan.kind === 'salvage' ? 'recover' : plan.kind,
    voters: plan.voters.length,
    survivors: plan.candidates.map(survivorDocument),
    empty: plan.empty,
    silent: plan.silent,
    ...('takePart' in plan && { chosen: chosenNode(plan), takePart: plan.takePart, givenUp: plan.givenUp }),
    ...(plan.kind === 'salvage' && salvageDocument(plan)),
    ...(plan.kind === 'recover' && {
      recommended: plan.recommended.survivor.node,
      reason: plan.reason,
      losses: { ...plan.chosen.losses, sentences: describeDataLoss(plan.chosen) },
    }),
  };
}

function salvageDocument({ best, nodes, grade, candidates, improvesOnSurvivor }: SalvageRecoveryPlan) {
  const { kind, owner, name, index, revision } = best.base;
  const kept = improvesOnSurvivor ? candidates[0]?.losses.kept : undefined;
  return {
    recommended: nodes[0],
    reason: "its data and the hosts' logs reach the latest raft entry",
    losses: {
      kept: kept ?? { notKnown: 'raft entries have no timestamps' },
      unconfirmed: '0',
      sentences: grade.caveats,
    },
    base: { kind, node: owner, path: name, index: String(index), revision: String(revision) },
    lastIndex: String(best.lastIndex),
    uncommitted: best.uncommitted,
  };
}

function survivorDocument({ survivor, losses }: RecoveryCandidate) {
  const { report, members: _, changedAt = null, behind = null, ...facts } = survivor;
  return { ...facts, changedAt, behind, losses, quarantines: report.quarantines };
}

/** Advice for a recovery blocked by unreachable nodes. `enough` is true if bringing them back would restore quorum. */
function survivorsUnreachableAdvice({
  nodes,
  enough,
  slow = [],
}: {
  nodes: readonly string[];
  enough: boolean;
  slow?: readonly string[];
}): string {
  return [
    ...slow.map((node) => refusalAdvice.agentSlow({ node }).next),
    ...(slow.length === nodes.length
      ? []
      : [
          enough
            ? 'bring the unreachable hosts back online first; that restores quorum with no data loss'
            : 'bring the unreachable hosts back online if possible: they may have newer data than the reachable nodes',
          readdressAdvice(),
        ]),
    `or, if the hosts are permanently lost: ${rerunCommand(...nodes.map((node) => `--without ${node}`))}`,
  ].join('\n');
}

/** Only `snapshot save --data-dir` repairs a damaged database, and it needs no current agent. */
function noSurvivorAdvice({ aside, dataDirs }: Extract<RecoveryReport, { kind: 'noData' }>): string {
  const copies = dataDirs.length > 0 ? dataDirs : aside.slice(0, 1);
  return [
    `${coordinator()} snapshot list; ${coordinator()} restore FILE`,
    ...(copies.length === 0 ? [] : [`or, if the data on the hosts is newer, ${restoreCopiesAdvice(copies)}`]),
  ].join('\n');
}
