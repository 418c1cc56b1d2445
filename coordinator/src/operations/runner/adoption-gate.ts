/** Refuses the changes that would make `adopt undo` impossible or incomplete. A new command is refused by default. */
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { readClusterRecord } from '../../cluster/core/open-cluster.js';
import type { StateDir } from '../../store/state/state-dir.js';

const alwaysAllowed = /^(adopt \w+|heal \w+|snapshot prune|state refresh|install|rebuild)$/;
/** These need an agent and the coordinator's own credentials on every member. */
const allowedOnceTaken =
  /^(restart|defrag|compact|alarm disarm|member move-leader|data delete|data restore|node accept-disk)$/;

export async function refuseDuringAdoption(state: StateDir, action: string): Promise<void> {
  if (alwaysAllowed.test(action)) return;
  // A command that repairs a damaged record must still be able to run.
  const adoption = (await readClusterRecord(state).catch(() => undefined))?.adoption;
  if (adoption === undefined || (adoption.stage === 'taken' && allowedOnceTaken.test(action))) return;
  throw new Failure({
    exit: 'refused',
    what: 'this command is not available until the adoption is finished',
    ...(adoption.stage === 'taken' ? refusals.finishAdoption() : refusals.takeRemaining()),
  });
}
