/** Refuses the changes that would make `adopt undo` impossible or incomplete. */
import { refusalAdvice } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { readClusterRecord } from '../../cluster/record/open-cluster.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { AdoptionPolicy } from './change.js';

export async function refuseDuringAdoption(state: StateDir, policy: AdoptionPolicy): Promise<void> {
  if (policy === 'allowed') return;
  // A command that repairs a damaged record must still be able to run.
  const adoption = (await readClusterRecord(state).catch(() => undefined))?.adoption;
  if (adoption === undefined || (adoption.stage === 'taken' && policy === 'onceTaken')) return;
  throw new Failure({
    exit: 'refused',
    what: 'this command is not available until the adoption is finished',
    ...(adoption.stage === 'taken' ? refusalAdvice.finishAdoption() : refusalAdvice.takeRemaining()),
  });
}
