/** What `apply` would do, and what it has done. */
import { tolerates } from '@etcd-agent/etcd';
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { View } from '../../base/view.js';
import { exitOfAnswers, silentNotes } from '../../cluster/core/ask-agents.js';
import type { Published } from '../../cluster/core/publish-specs.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { changeLine, type Difference } from '../../store/topology/differences.js';
import { changesMembers, isInstall } from '../../store/topology/may-apply.js';
import { addedNodes } from '../../store/topology/node-changes.js';

/** `restarts`: members that the changes wait for, in order. */
export function plannedView(
  changes: readonly Difference[],
  restarts: readonly string[],
  remarks: readonly string[],
  isPendingExit: boolean,
): View {
  const restart = restarts.length === 0 ? [] : [restartText(restarts)];
  return {
    document: { kind: 'Apply', outcome: 'planned', changes, restarts },
    table: [changeLines(changes), ...restart].join('\n'),
    exit: isPendingExit && changes.length + restarts.length > 0 ? 'pending' : 'ok',
    notes: [...remarks, 'nothing was changed'],
  };
}

/** What the changes mean for how many members may fail. `voters`: before and after them. */
export function quorumNotes(
  voters: { readonly before: number; readonly after: number },
  restarts: readonly string[],
): string[] {
  const { before, after } = voters;
  return [
    ...(restarts.length === 0 || before < 3
      ? []
      : [`while one member restarts, ${tolerates(before) - 1 || 'no'} other may fail`]),
    ...(before === after
      ? []
      : [`members: ${before} -> ${after}; then ${tolerates(after) || 'none'} of them may fail`]),
  ];
}

export function restartText(restarts: readonly string[]): string {
  return `restart ${restarts.join(', ')}${restarts.length > 1 ? ', one at a time' : ''}`;
}

export function keptView(
  changes: readonly Difference[],
  record: ClusterRecord | undefined,
  remarks: readonly string[],
): View {
  const next =
    record !== undefined && changesMembers(changes)
      ? `${coordinator()} bootstrap --reset   # gives up the members that the last bootstrap began with`
      : `${coordinator()} bootstrap   # sends it`;
  return {
    document: { kind: 'Apply', outcome: 'kept', changes },
    table: changes.length === 0 ? 'the topology is as it was' : changeLines(changes),
    notes: [...remarks, `next: ${next}`],
  };
}

export interface Applied {
  readonly changes: readonly Difference[];
  readonly published: Published;
  /** Members that run with all of it since this command. */
  readonly restarted: readonly string[];
  /** Members that still run without some of it. */
  readonly waiting: readonly string[];
}

export function appliedView(
  { changes, published, restarted, waiting }: Applied,
  remarks: readonly string[],
  file: string,
): View {
  const { updated: told, missed, record } = published;
  return {
    document: {
      kind: 'Apply',
      outcome: 'sent',
      changes,
      generation: record.generation,
      told,
      missed: missed.map(({ nodeAddress, failure }) => ({ node: nodeAddress.name, why: failure.parts.what })),
      restarted,
      waiting,
    },
    table: [
      changeLines(changes),
      `generation ${record.generation}: ${told.join(', ') || 'nobody'}`,
      ...(restarted.length === 0 ? [] : [`restarted: ${restarted.join(', ')}`]),
    ].join('\n'),
    exit: exitOfAnswers({ answered: told, silent: missed }),
    notes: [
      ...remarks,
      ...silentNotes(missed, 'still goes by the former policies'),
      ...(changes.some(isInstall)
        ? [`next: ${coordinator()} upgrade   # where members are to run the etcd named there`]
        : []),
      ...addedNodes(changes).map((node) => `next: ${refusals.nodeAdded({ node }).next}`),
      ...(missed.length === 0 ? [] : [`then: ${refusals.notToldToAll({ file }).next}`]),
      ...(waiting.length === 0
        ? []
        : [
            `${waiting.join(', ')} still ${waiting.length === 1 ? 'runs' : 'run'} without it`,
            `next: ${refusals.restartPending().next}`,
          ]),
    ],
  };
}

function changeLines(changes: readonly Difference[]): string {
  return changes.length === 0 ? 'the topology is as it was' : changes.map(changeLine).join('\n');
}
