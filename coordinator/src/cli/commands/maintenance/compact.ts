/** `coordinator compact`. */

import { withNextStep } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import { memberSizes } from '../../../cluster/members/plan/member-states.js';
import { compactChange } from '../../../operations/maintenance/database/compact.js';
import { resultOfChange, runChange } from '../../../operations/runner/run-change.js';
import type { CliOptions } from '../../definitions/index.js';
import { memberSizeTable } from './database-view.js';

export async function compactHandler(
  context: CommandContext,
  flags: CliOptions<'compact'>,
): Promise<CommandView> {
  const run = await runChange(context, compactChange(context, flags), flags);
  const { outcome, members } = resultOfChange(run);
  return {
    document: {
      kind: 'Compact',
      outcome,
      revision: run.plan,
      newest: String(run.observed.newest),
      members: memberSizes(members),
    },
    table: `${outcome === 'already' ? 'already compacted' : 'compacted'} at revision ${run.plan}\n\n${memberSizeTable(members)}`,
    notes: [withNextStep('compaction does not shrink the database files', `${coordinator()} defrag`)],
  };
}
