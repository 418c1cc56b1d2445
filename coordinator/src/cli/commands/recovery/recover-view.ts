/** Formats a recovery plan: a comparison of the surviving members, the potential data loss and the steps to run. */
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { describeDataLoss } from '../../../operations/recovery/lost-quorum/plan/data-loss.js';
import type {
  ObservedDisks,
  QuorumRecoveryPlan,
} from '../../../operations/recovery/lost-quorum/plan/plan-recover.js';
import { describeRecoverySteps } from '../../../operations/recovery/lost-quorum/plan/steps.js';
import { formatNumberedSteps } from '../../../operations/runner/run-change.js';
import { renderTable } from '../../output/table.js';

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
    ...empty.map(({ node, why }) => `${node}: ${why}`),
    ...silent.map(
      ({ node, why, etcdAnswers, givenUp }) =>
        `${node}: ${givenUp ? 'abandoned: ' : ''}${why}${etcdAnswers ? '; etcd is still running' : ''}`,
    ),
    ...candidates.flatMap(({ survivor: { node, behind } }) =>
      behind === undefined
        ? []
        : [
            `${node}: its disk was rolled back: ${behind.by} previously saw this member at raft index ${behind.index}`,
          ],
    ),
  ];
  return [...(rows.length === 0 ? [] : [renderTable(head, rows)]), ...others].join('\n');
}

/** Formats the plan shown above the confirmation prompt. */
export function recoveryPlanText(cluster: string, plan: QuorumRecoveryPlan): string {
  const { chosen, recommended, reason, candidates, takePart, givenUp } = plan;
  const { node } = chosen.survivor;
  const isOther = node !== recommended.survivor.node;
  return [
    `Cluster ${cluster} has no quorum, and too few of its ${plan.voters.length} voters have data to form one.`,
    '',
    survivorTable(plan),
    '',
    `Recommended: ${recommended.survivor.node}, because ${reason}.`,
    ...(isOther ? [`Chosen by --from: ${node}.`] : []),
    '',
    `If you recover from ${node}:`,
    ...describeDataLoss(chosen).map((sentence) => `  - ${sentence}`),
    ...warnings(plan).map((warning) => `  - ${warning}`),
    '',
    'Steps:',
    formatNumberedSteps(describeRecoverySteps(plan)).replace(/^/gm, ' '),
    ...(candidates.length > 1
      ? [
          `To recover from another node: --from ${candidates
            .filter((each) => each !== chosen)
            .map(({ survivor }) => survivor.node)
            .join('|')}`,
        ]
      : []),
    ...(givenUp.length === 0 ? [] : [`${givenUp.join(', ')}: will rejoin automatically once back online.`]),
    `Initial members: ${takePart.join(', ')}.`,
  ].join('\n');
}

/** Lists the snapshots that a recovery saved, and the survivors that have none. */
export function survivorSnapshotNotes(
  { candidates }: QuorumRecoveryPlan,
  saved: readonly { readonly node: string; readonly file: string }[],
): string[] {
  const nodes = saved.map(({ node }) => node);
  const skipped = candidates.map(({ survivor }) => survivor.node).filter((node) => !nodes.includes(node));
  return [
    `saved a snapshot of ${skipped.length === 0 ? 'each surviving member' : nodes.join(', ')} for use with ${coordinator()} restore FILE: ${saved.map(({ file }) => file).join(', ')}`,
    ...skipped.map(
      (node) =>
        `warning: no snapshot of ${node} was saved, because its raft log could not be applied; its only copy is next to its data directory`,
    ),
  ];
}

function warnings({ givenUp, mayGoOn, silent }: QuorumRecoveryPlan): string[] {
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
