/** Determines from local files whether the agents keep copies of the state. */
import { readBackupKey } from '../../store/state/backup-key.js';
import { recordedHistory } from '../../store/state/plan/state-history.js';
import { stateDigest, stateVersionsFile } from '../../store/state/state-digest.js';
import { readDigestedFiles } from '../../store/state/state-files.js';
import { readLostClusterRecord } from '../record/bootstrapped-record.js';
import type { Cluster } from '../record/open-cluster.js';

/** Compares the state with its last recorded version. */
export async function agentCopyStatus({
  state,
}: Cluster): Promise<'off' | 'suspended' | 'changed' | 'unchanged'> {
  if ((await state.text(stateVersionsFile)) === undefined || (await readBackupKey(state)) === undefined)
    return 'off';
  if ((await readLostClusterRecord(state)) !== undefined) return 'suspended';
  const files = await readDigestedFiles(state);
  return recordedHistory(files).at(-1)?.digest === stateDigest(files) ? 'unchanged' : 'changed';
}
