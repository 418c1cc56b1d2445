/** Runs the commands that neither a colleague's nor a thief's state directory may hold up. */
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { StaleStateFailure } from '../../../cluster/specs/publish-specs.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import { StateDir } from '../../../store/state/state-dir.js';
import type { StateRefreshRequest } from './refresh-state.js';

/** Another directory can raise the generation again after a refresh. */
const refreshesMax = 3;

/**
 * The agents reject an older generation, so a command that stops because of one is repeated after a refresh. A cluster
 * without a recovery file keeps the refusal, because its refresh is incomplete.
 */
export async function runDespiteOtherDirectories<T>(
  context: CommandContext,
  request: Pick<StateRefreshRequest, 'copies' | 'dryRun'>,
  run: (context: CommandContext) => Promise<T>,
): Promise<T> {
  for (let refreshes = 0; ; refreshes++) {
    try {
      return await run({ ...context, ignoresNewerCopies: true });
    } catch (error) {
      if (!isStale(error) || request.dryRun || refreshes === refreshesMax) throw error;
      if ((await readBackupKey(await StateDir.open(context.stateDir))) === undefined) throw error;
    }
    const { refreshState } = await import('./refresh-state.js');
    const { changes } = await refreshState(context, request);
    context.terminal.show('another directory has changed the cluster, so this one was refreshed first:');
    for (const change of changes) context.terminal.show(`  ${change}`);
    if (request.copies === 'none')
      context.terminal.show(
        warning('emergency', 'a thief may have made these changes; afterward, apply your own topology file'),
      );
  }
}

function isStale(error: unknown): boolean {
  return error instanceof StaleStateFailure || (error instanceof Error && isStale(error.cause));
}
