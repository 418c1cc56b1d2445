/** Explains why `recover` refused to run. Also formats the recovery plan for JSON and YAML output. */

import { readdressAdvice } from '../../../base/advice/healing-steps.js';
import { nextStep, type OutputNote } from '../../../base/advice/next-step.js';
import { refusalAdvice, restoreDataCopyAdvice } from '../../../base/advice/refusals.js';
import { coordinator, rerunCommand } from '../../../base/advice/suggested-commands.js';
import type { CommandView } from '../../../base/view.js';
import { describeDataLoss } from '../../../operations/recovery/lost-quorum/plan/data-loss.js';
import type {
  ObservedDisks,
  QuorumRecoveryDecision,
  RecoveryCandidate,
} from '../../../operations/recovery/lost-quorum/plan/plan-recover.js';
import type { RecoveryReport } from '../../../operations/recovery/lost-quorum/plan/refuse-recovery.js';
import { survivorTable } from './recover-view.js';

/** Explains why recovery was refused and what to do instead. */
export function recoveryRefusedView(
  cluster: string,
  plan: Exclude<RecoveryReport, { kind: 'recover' }>,
): CommandView {
  switch (plan.kind) {
    case 'start':
      return {
        document: { ...recoveryDocument(cluster, plan), start: plan.intact },
        table: `${startText(cluster, plan)}\n\n${survivorTable(plan)}`,
        exit: 'refused',
        notes: startNotes(plan),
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
          'warning: if the hosts passed to --without can still reach each other, they may keep acknowledging writes, which will be lost; make sure that they are powered off',
        ],
      };
    case 'noData':
      return {
        document: { ...recoveryDocument(cluster, plan), aside: plan.aside },
        table: [
          `No reachable node has data for cluster ${cluster}.`,
          '',
          survivorTable(plan),
          ...plan.aside.map(
            ({ node, path, at }) => `${node}: this cluster's data was moved aside at ${at}: ${path}`,
          ),
        ].join('\n'),
        exit: 'refused',
        notes: [nextStep(noSurvivorAdvice({ aside: plan.aside[0] }))],
      };
  }
}

function slowNodes({ silent }: ObservedDisks): string[] {
  return silent.filter(({ isSlow, givenUp }) => isSlow && !givenUp).map(({ node }) => node);
}

function startText(
  cluster: string,
  { intact, voters }: Extract<QuorumRecoveryDecision, { kind: 'start' }>,
): string {
  const names = intact.map(({ node }) => node).join(', ');
  const allRun = intact.every(({ runs }) => runs);
  return [
    `Cluster ${cluster} lost its quorum, but the data is intact on ${intact.length} of ${voters.length} voters (${names}).`,
    allRun
      ? 'These members are running but cannot elect a leader. Check connectivity between their peer ports.'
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

export function recoveryDocument(cluster: string, plan: { readonly kind: string } & ObservedDisks) {
  const recovery = plan as Partial<Extract<QuorumRecoveryDecision, { kind: 'recover' }>>;
  return {
    kind: 'RecoverPlan' as const,
    cluster,
    outcome: plan.kind,
    voters: plan.voters.length,
    survivors: plan.candidates.map(survivorDocument),
    empty: plan.empty,
    silent: plan.silent,
    ...(recovery.chosen === undefined
      ? {}
      : {
          recommended: recovery.recommended!.survivor.node,
          reason: recovery.reason,
          chosen: recovery.chosen.survivor.node,
          losses: { ...recovery.chosen.losses, sentences: describeDataLoss(recovery.chosen) },
          takePart: recovery.takePart,
          givenUp: recovery.givenUp,
        }),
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

/**
 * Advice shown when no reachable node has data to recover from. `aside` is the location of a quarantined data
 * directory, if there is one.
 */
function noSurvivorAdvice({
  aside,
}: {
  aside: { readonly node: string; readonly path: string } | undefined;
}): string {
  return [
    `${coordinator()} snapshot list; ${coordinator()} restore FILE`,
    ...(aside === undefined
      ? []
      : [`or, if the quarantined data is newer: ${restoreDataCopyAdvice(aside.path, aside.node)}`]),
  ].join('\n');
}
