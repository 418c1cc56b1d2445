/** Stores the history of the state, whose presence enables the agents' copies. The caller must hold the state lock. */
import { historyOf, withHistory } from './plan/state-history.js';
import { stateVersionsFile } from './state-digest.js';
import type { StateDir } from './state-dir.js';
import type { StateFiles } from './state-encryption.js';

/** Returns false if the copies were already enabled. */
export async function enableAgentCopies(state: StateDir): Promise<boolean> {
  if ((await state.text(stateVersionsFile)) !== undefined) return false;
  await state.writeJson([], stateVersionsFile);
  return true;
}

/** Gives the current `files` a version before they leave the directory, and returns them with it. */
export async function recordStateVersion(state: StateDir, files: StateFiles): Promise<StateFiles> {
  const recorded = withHistory(files, historyOf(files));
  const text = recorded[stateVersionsFile];
  if (text !== undefined && text !== files[stateVersionsFile]) await state.write(text, stateVersionsFile);
  return recorded;
}
