/** Saves the active topology and copies of the cfssl files it references. */
import type { StateDir } from '../../store/state/state-dir.js';
import type { TopologyReading } from '../../store/topology/read.js';
import { storedName } from './open-cluster.js';

export async function saveTopology(
  state: StateDir,
  { sources }: Pick<TopologyReading, 'sources'>,
): Promise<void> {
  const { 'cluster.yaml': text, ...cfssl } = Object.fromEntries(sources);
  if (Object.keys(cfssl).length > 0) await state.makeDirectory('cfssl');
  for (const [name, content] of Object.entries(cfssl)) await state.write(content, 'cfssl', storedName(name));
  // Write this file last, because its presence marks the state directory as complete.
  await state.write(text!, 'cluster.yaml');
}
