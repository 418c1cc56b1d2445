/**
 * `coordinator topology`: prints the last applied topology. Operators should base their edits on this output, because
 * applying an outdated copy would revert later changes.
 */
import { parse } from 'yaml';
import { coordinator } from '../../base/advice/coordinator.js';
import type { CommandContext } from '../../base/context.js';
import type { View } from '../../base/view.js';
import { openCluster } from '../../cluster/core/open-cluster.js';

export async function topology({ stateDir }: CommandContext): Promise<View> {
  const { state } = await openCluster(stateDir);
  const text = (await state.text('cluster.yaml'))!;
  return {
    document: { kind: 'Topology', topology: parse(text) as unknown },
    table: text.trimEnd(),
    notes: [`next: save the output as cluster.yaml, edit it, then ${coordinator()} apply -f cluster.yaml`],
  };
}
