/** `coordinator snapshot fetch`: copies the newest scheduled snapshot from the agents to a local directory. */
import { nextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import type { CommandContext } from '../../../base/context.js';
import { ageText } from '../../../base/durations.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import { failedAgentNotes, failedAgentsDocument } from '../../../cluster/agents/query-agents.js';
import {
  type FetchedSnapshot,
  fetchNewestSnapshot,
} from '../../../operations/backup/snapshots/fetch-newest.js';
import { predatesRestoreText } from '../../../operations/backup/snapshots/sources/plan/remote-snapshot.js';
import type { CliOptions } from '../../definitions/index.js';

export async function snapshotFetchHandler(
  context: CommandContext,
  request: CliOptions<'snapshot fetch'>,
): Promise<CommandView> {
  const fetched = await fetchNewestSnapshot(context, request);
  const { snapshot, silent, ...outcome } = fetched;
  const { link, name, at, ageMs, bytes, sha256 } = snapshot;
  const node = link.nodeAddress.name;
  const view: CommandView = {
    document: {
      kind: 'SnapshotFetch',
      ...{ node, name, at, ageMs, bytes, sha256 },
      ...outcome,
      unreachable: failedAgentsDocument(silent),
    },
    table: [
      `${outcome.copied ? 'fetched' : 'already fetched:'} ${outcome.file} (taken ${ageText(ageMs)} ago on ${node})`,
      ...outcome.pruned.map((path) => `pruned ${path}`),
    ].join('\n'),
    exit: silent.length === 0 ? 'ok' : 'degraded',
    notes: [
      ...failedAgentNotes(silent, 'may have a newer snapshot'),
      ...(outcome.overdue ? [nextStep(refusalAdvice.snapshotsOverdue().next)] : []),
      ...(outcome.every === null ? [nextStep(refusalAdvice.snapshotsNotScheduled().next)] : []),
    ],
  };
  return withUnmet(view, shortcomingsOf(fetched));
}

function shortcomingsOf({
  snapshot,
  every,
  overdue,
  predatesRestore,
  damaged,
  skipped,
}: FetchedSnapshot): string[] {
  return [
    ...damaged.map((path) => `a local copy was damaged and has been moved to ${path}`),
    ...skipped.map(({ node, name, why }) => `skipped ${node}:${name}: ${why}`),
    ...(predatesRestore ? [`this snapshot ${predatesRestoreText}`] : []),
    ...(overdue ? [`this snapshot is ${ageText(snapshot.ageMs)} old, but the interval is ${every}`] : []),
    ...(every === null ? ['the agents no longer take snapshots'] : []),
  ];
}
