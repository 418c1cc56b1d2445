/** Formats a recovery plan: a comparison of the surviving members, the potential data loss and the steps to run. */

import { damageOverrideAdvice } from '../../../base/advice/advice.js';
import { restoreCopiesAdvice } from '../../../base/advice/salvage-copies.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import {
  formatReview,
  reviewDocument,
} from '../../../operations/recovery/from-snapshot/plan/review-findings.js';
import { unknownLeasedKeyComparison } from '../../../operations/recovery/locks/plan/leased-keys.js';
import { noLockChanges } from '../../../operations/recovery/locks/plan/lock-report.js';
import type {
  RecoveryPreview,
  RecoverySource,
} from '../../../operations/recovery/lost-quorum/choose-source.js';
import type { SurvivorCopy } from '../../../operations/recovery/lost-quorum/fetch-survivors.js';
import type {
  ObservedDisks,
  QuorumRecoveryPlan,
  RecoveryPlan,
  SalvageRecoveryPlan,
} from '../../../operations/recovery/lost-quorum/plan/plan-recover.js';
import { gradeRecovery } from '../../../operations/recovery/lost-quorum/plan/recovery-grade.js';
import { chosenNode, describeRecoverySteps } from '../../../operations/recovery/lost-quorum/plan/steps.js';
import { formatNumberedSteps } from '../../../operations/runner/run-change.js';
import { renderTable } from '../../output/table.js';
import { describeSalvage, sourceRows, sourceTable } from './salvage-view.js';

const etcdLabels = { runs: 'running', silent: 'unresponsive', stopped: 'stopped' } as const;

/** Formats a table with one row per node. The surviving member with the most recent data comes first. */
export function survivorTable({ candidates, empty, silent }: ObservedDisks): string {
  const rows = candidates.map(({ survivor, losses }) => [
    survivor.node,
    etcdLabels[survivor.etcd],
    `${survivor.etcd === 'runs' ? '' : '>= '}${survivor.revision}`,
    survivor.committed,
    `${survivor.lastIndex} (term ${survivor.lastTerm})`,
    survivor.changedAt ?? 'unknown',
    'before' in losses.kept ? losses.kept.before : 'unknown',
  ]);
  const head = ['NODE', 'ETCD', 'REVISION', 'COMMITTED', 'LAST INDEX', 'LOG WRITTEN', 'COMPLETE UNTIL'];
  const others = [
    ...empty.flatMap(({ node, why, override }) => [
      `${node}: ${why}`,
      ...(override === undefined ? [] : [`  ${damageOverrideAdvice(node, override)}`]),
    ]),
    ...candidates.flatMap(({ survivor: { node, startError } }) =>
      startError === undefined ? [] : [`${node}: etcd cannot start on its data: ${startError}`],
    ),
    ...silent.map(
      ({ node, why, etcdAnswers, givenUp }) =>
        `${node}: ${givenUp ? 'abandoned: ' : ''}${why}${etcdAnswers ? '; etcd is still running' : ''}`,
    ),
    ...candidates.flatMap(({ survivor: { node, behind } }) =>
      behind === undefined
        ? []
        : [
            `${node}: its disk was rolled back: the agent on ${behind.by} has a record of this member at raft index ${behind.index}`,
          ],
    ),
  ];
  return [...(rows.length === 0 ? [] : [renderTable(head, rows)]), ...others].join('\n');
}

/** Formats the plan shown above the confirmation prompt. */
export function recoveryPlanText(cluster: string, plan: RecoveryPlan, source: RecoverySource): string {
  const { preview } = source;
  const review =
    'unreadable' in preview
      ? [warning('emergency', unreviewedWarning(preview.unreadable))]
      : formatReview(preview.reviewed.findings);
  const { candidates, takePart, givenUp } = plan;
  const { summary, caveats } = gradeRecovery(plan, source);
  const nodes = plan.kind === 'salvage' ? plan.nodes : candidates.map(({ survivor }) => survivor.node);
  const others = nodes.filter((node) => node !== chosenNode(plan));
  return [
    ...(plan.kind === 'salvage' ? salvageChoice(cluster, plan, source) : survivorChoice(cluster, plan)),
    ...[summary, ...caveats, ...warnings(plan)].map((sentence) => `  - ${sentence}`),
    ...(source.remaining === undefined ? [] : [`  ${source.remaining}`]),
    ...source.warnings.map((line) => `  ${line}`),
    ...review.map((line) => `  ${line}`),
    '',
    'Steps:',
    formatNumberedSteps(describeRecoverySteps(plan)).replace(/^/gm, ' '),
    ...(others.length === 0 ? [] : [`To recover from another node: --from ${others.join('|')}`]),
    ...(givenUp.length === 0
      ? []
      : [
          `${givenUp.join(', ')}: will rejoin once back online, after you run ${coordinator()} recover --resume.`,
        ]),
    `Initial members: ${takePart.join(', ')}.`,
  ].join('\n');
}

function survivorChoice(cluster: string, plan: QuorumRecoveryPlan): string[] {
  const { chosen, recommended, reason } = plan;
  const { node } = chosen.survivor;
  return [
    `Cluster ${cluster} has no quorum, and too few of its ${plan.voters.length} voters have data to form one.`,
    '',
    survivorTable(plan),
    '',
    `Recommended: ${recommended.survivor.node}, because ${reason}.`,
    ...(node === recommended.survivor.node ? [] : [`Chosen by --from: ${node}.`]),
    '',
    `If you recover from ${node}:`,
  ];
}

function salvageChoice(cluster: string, plan: SalvageRecoveryPlan, source: RecoverySource): string[] {
  const rows = sourceRows(source);
  const damaged = rows.filter(({ problems }) => problems.length > 0);
  const empty = plan.empty.filter((each) => !damaged.some(({ node }) => node === each.node));
  const others = survivorTable({ ...plan, candidates: [], empty });
  const dataDirs = damaged.some(({ kind }) => kind === 'database') ? plan.dataDirs : [];
  const advice = [
    `A backup elsewhere may be newer: ${coordinator()} snapshot list`,
    ...(dataDirs.length === 0
      ? []
      : [`A damaged database may have later writes. To repair it, ${restoreCopiesAdvice(dataDirs)}`]),
    '',
  ];
  return [
    `Cluster ${cluster} has no quorum, and too few of its members have intact data to form one.`,
    '',
    sourceTable(rows),
    ...(others === '' ? [] : [others]),
    '',
    ...(plan.grade.grade === 'incomplete' ? advice : []),
    `If you recover from ${describeSalvage(plan.best)}:`,
  ];
}

/** Adds the snapshots that a recovery saved, and the survivors that have none. */
export function withSurvivorSnapshots(view: CommandView, copies: readonly SurvivorCopy[]): CommandView {
  const notes = copies.flatMap((copy) => {
    if (copy.kind === 'postponed') return [];
    if (copy.kind === 'saved')
      return `saved a snapshot of ${copy.node} for use with ${coordinator()} restore FILE: ${copy.file}`;
    return warning(
      'emergency',
      `no snapshot of ${copy.node} was saved (${copy.why}); its previous data is next to its data directory`,
    );
  });
  const postponed = copies.flatMap((copy) =>
    copy.kind === 'postponed'
      ? `the snapshot of ${copy.node} was not downloaded (${copy.why}); its host keeps it; to download it, run ${coordinator()} recover --resume`
      : [],
  );
  return withUnmet({ ...view, notes: [...notes, ...(view.notes ?? [])] }, postponed);
}

export function recoveryReviewDocument(preview: RecoveryPreview): ReturnType<typeof reviewDocument> {
  if (!('unreadable' in preview)) return reviewDocument(preview.reviewed.findings);
  const leasedKeys = unknownLeasedKeyComparison(preview.unreadable, new Map());
  return { ...noLockChanges, leasedKeys, warnings: [unreviewedWarning(preview.unreadable)] };
}

function unreviewedWarning(reason: string): string {
  return `the data cannot be reviewed yet (${reason}); a lock may change its holder, Patroni is restored paused unless you pass --exact, and kube-controller-manager must be stopped first`;
}

function warnings({ givenUp, mayGoOn, silent }: RecoveryPlan): string[] {
  if (givenUp.length === 0) return [];
  const running = silent.filter(({ etcdAnswers }) => etcdAnswers).map(({ node }) => node);
  const names = givenUp.join(', ');
  return [
    mayGoOn
      ? `${names} can form a separate quorum. If they can still reach each other, they will keep acknowledging writes, all of which will be lost. Make sure that they are powered off.`
      : `${names} cannot form a quorum, but clients connected only to those hosts may read stale data until the agents there are back online.`,
    ...(running.length === 0 ? [] : [`etcd is still running on ${running.join(', ')}: stop it first.`]),
  ];
}
