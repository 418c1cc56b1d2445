/** Refuses the changes that would make `adopt undo` impossible or incomplete. */

import { FileError } from '@etcd-agent/platform';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { debugLog } from '../../base/debug-log.js';
import { Failure } from '../../base/failure.js';
import { readClusterRecord } from '../../cluster/record/open-cluster.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { AdoptionPolicy } from './change.js';

export async function refuseDuringAdoption(state: StateDir, policy: AdoptionPolicy): Promise<void> {
  if (policy === 'allowed') return;
  const record = await readClusterRecord(state).catch((error: unknown) => {
    // The command's own read could succeed, and it would then run during an adoption.
    if (error instanceof FileError && error.retryable) throw error;
    // A command that repairs a damaged record must still be able to run.
    if (!(error instanceof Failure)) debugLog.debug({ err: error }, 'cannot read the cluster record');
    return undefined;
  });
  const adoption = record?.adoption;
  if (adoption === undefined || (adoption.stage === 'taken' && policy === 'onceTaken')) return;
  throw new Failure({
    exit: 'refused',
    what: 'this command is not available until the adoption is finished',
    ...(adoption.stage === 'taken' ? refusalAdvice.finishAdoption() : refusalAdvice.takeRemaining()),
  });
}
