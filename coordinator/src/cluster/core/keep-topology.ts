/** The topology that is in force, with copies of the cfssl files that it names. */
import type { StateDir } from '../../store/state/state-dir.js';
import type { TopologyReading } from '../../store/topology/read.js';
import { storedName } from './open-cluster.js';

export async function keepTopology(
  state: StateDir,
  { sources }: Pick<TopologyReading, 'sources'>,
): Promise<void> {
  const { 'cluster.yaml': text, ...cfssl } = Object.fromEntries(sources);
  if (Object.keys(cfssl).length > 0) await state.makeDirectory('cfssl');
  for (const [name, content] of Object.entries(cfssl)) await state.write(content, 'cfssl', storedName(name));
  // Last: a state with one is a whole state.
  await state.write(text!, 'cluster.yaml');
}
