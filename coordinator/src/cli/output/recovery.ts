/** The screens of a recovery: the survivors side by side, what could be lost, and what will be done. */
import { lossSentences } from '../../operations/recover/plan/losses.js';
import type { ObservedDisks, Recovery } from '../../operations/recover/plan/plan-recover.js';
import { stepsOf } from '../../operations/recover/plan/steps.js';
import { numbered } from '../../operations/runner/run-change.js';
import { table } from './table.js';

/** One row for each node, the furthest survivor first. */
export function survivorTable({ candidates, empty, silent }: ObservedDisks): string {
  const rows = candidates.map(({ survivor, losses }) => [
    survivor.node,
    survivor.etcd,
    `${survivor.etcd === 'runs' ? '' : '>= '}${survivor.revision}`,
    survivor.committed,
    `${survivor.lastIndex} (term ${survivor.lastTerm})`,
    survivor.changedAt ?? 'unknown',
    'before' in losses.kept ? losses.kept.before : 'not known',
  ]);
  const head = ['NODE', 'ETCD', 'REVISION', 'COMMITTED', 'LOG ENDS AT', 'LOG WRITTEN', 'COMPLETE UNTIL'];
  const others = [
    ...empty.map(({ node, why }) => `${node}: ${why}`),
    ...silent.map(
      ({ node, why, etcdAnswers, givenUp }) =>
        `${node}: ${givenUp ? 'given up: ' : ''}${why}${etcdAnswers ? '; its etcd runs' : ''}`,
    ),
    ...candidates.flatMap(({ survivor: { node, behind } }) =>
      behind === undefined
        ? []
        : [`${node}: its disk is an older one: ${behind.by} has seen its member at entry ${behind.index}`],
    ),
  ];
  return [...(rows.length === 0 ? [] : [table(head, rows)]), ...others].join('\n');
}

/** The whole screen before a person is asked. */
export function recoveryScreen(cluster: string, plan: Recovery): string {
  const { chosen, recommended, reason, candidates, takePart, givenUp } = plan;
  const { node } = chosen.survivor;
  const isOther = node !== recommended.survivor.node;
  return [
    `Cluster ${cluster} has no quorum, and no majority of its ${plan.voters.length} voters has its data.`,
    '',
    survivorTable(plan),
    '',
    `Recommended: ${recommended.survivor.node}: ${reason}.`,
    ...(isOther ? [`Chosen by --from: ${node}.`] : []),
    '',
    `Going on from ${node}:`,
    ...lossSentences(chosen).map((sentence) => `  - ${sentence}`),
    ...warnings(plan).map((warning) => `  - ${warning}`),
    '',
    'What will be done:',
    numbered(stepsOf(plan)).replace(/^/gm, ' '),
    ...(candidates.length > 1
      ? [
          `Another survivor: --from ${candidates
            .filter((each) => each !== chosen)
            .map(({ survivor }) => survivor.node)
            .join('|')}`,
        ]
      : []),
    ...(givenUp.length === 0 ? [] : [`${givenUp.join(', ')}: joins again by itself when its agent is back.`]),
    `Members in the beginning: ${takePart.join(', ')}.`,
  ].join('\n');
}

function warnings({ givenUp, mayGoOn, silent }: Recovery): string[] {
  if (givenUp.length === 0) return [];
  const running = silent.filter(({ etcdAnswers }) => etcdAnswers).map(({ node }) => node);
  const names = givenUp.join(', ');
  return [
    mayGoOn
      ? `${names} are enough to be a quorum: where they still see each other, they go on acknowledging writes of whoever reaches them, and all of those are lost. Make sure that they are off.`
      : `${names} cannot be a quorum; whoever reaches nothing else reads old data there, until its agent is back.`,
    ...(running.length === 0 ? [] : [`etcd runs on ${running.join(', ')}: stop it first.`]),
  ];
}
