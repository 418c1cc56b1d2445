/** Cleans up after the commands that wrote state directories of earlier formats. */
import type { StateDir } from '../../store/state/state-dir.js';

/**
 * Removes the snapshots that an interrupted `restore undo` (before format 11) or `migrate` (before format 16) has left
 * in the state directory. They are as large as the database.
 */
export async function removeOldFormatDownloads(state: StateDir, command: 'undo' | 'migrate'): Promise<void> {
  const pattern = new RegExp(`^\\.?${command}-.+\\.snapshot\\.db`);
  for (const name of await state.names()) if (pattern.test(name)) await state.remove(name);
}
