/** Implements `coordinator snapshot prune`. */
import { suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import { failedAgentNotes } from '../../../cluster/agents/query-agents.js';
import { pruneSnapshotsChange } from '../../../operations/backup/snapshots/prune.js';
import { runChange } from '../../../operations/runner/run-change.js';
import type { CliOptions } from '../../definitions/index.js';
import { prunedSnapshotTable } from './snapshot-view.js';

export async function snapshotPruneHandler(
  context: CommandContext,
  flags: CliOptions<'snapshot prune'>,
): Promise<CommandView> {
  const nodeAdvice = `to keep fewer scheduled snapshots on the nodes, lower snapshots.keep in the topology, then run ${suggestedApplyCommand()}`;
  if (flags.keep === undefined && flags.maxAgeMs === undefined)
    throw new Failure({
      exit: 'usage',
      what: '--keep or --max-age is required',
      cause: 'this command deletes snapshots that were saved on this host, and has no default retention',
      next: [`${coordinator()} snapshot prune --keep 8 --dry-run`, nodeAdvice].join('\n'),
    });
  const { kind, plan, observed, notes } = await runChange(context, pruneSnapshotsChange(context, flags), {
    ...flags,
    preview: (snapshots) => `${prunedSnapshotTable(snapshots)}\n${nodeAdvice}`,
  });
  return {
    document: { kind: 'SnapshotPrune', snapshots: plan, removed: kind === 'done' },
    table: plan.length === 0 || kind === 'declined' ? undefined : prunedSnapshotTable(plan),
    notes: [
      ...failedAgentNotes(observed.unreachable, 'could not be queried'),
      ...(plan.length === 0 ? ['no snapshots to prune'] : []),
      ...(kind === 'done' ? ['removed'] : [...notes, nodeAdvice]),
    ],
  };
}
