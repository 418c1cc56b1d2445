/** Surrounds a command that restores data. Such a command transfers and tests the data before it has a plan to confirm. */

import type { CommandContext } from '../../base/context.js';
import { withRoutineWorkPostponed } from '../../cluster/agents/agent-lease.js';
import { openCluster } from '../../cluster/record/open-cluster.js';
import { auditFailure } from '../../store/audit/audit.js';
import type { RunChangeOptions } from './change.js';
import { refuseWrongName } from './confirm.js';
import { withNothingChangedNotice } from './run-change.js';

/** Refuses a wrong `--confirm` at once, and gives `act` precedence over the agents' routine work. A dry run does neither. */
export async function runRestore<T>(
  context: CommandContext,
  action: string,
  { dryRun, confirm }: Pick<RunChangeOptions, 'dryRun' | 'confirm'>,
  act: (context: CommandContext) => Promise<T>,
): Promise<T> {
  if (dryRun) return act(context);
  if (confirm !== undefined) {
    const { state, topology } = await openCluster(context.stateDir);
    try {
      refuseWrongName(confirm, topology.name);
    } catch (error) {
      await auditFailure(state, { action }, error);
      throw withNothingChangedNotice(error);
    }
  }
  return withRoutineWorkPostponed(context, act);
}
