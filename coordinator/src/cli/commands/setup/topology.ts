/**
 * `coordinator topology`: prints the last applied topology. Operators should base their edits on this output, because
 * applying an outdated copy would revert later changes.
 */

import { applyCommand, suggestedTopologyFile } from '../../../base/advice/apply-commands.js';
import { nextStep } from '../../../base/advice/next-step.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { topologyDocument } from '../../../store/topology/schema/spellings.js';

export async function topologyHandler({ stateDir }: CommandContext): Promise<CommandView> {
  const { state } = await openCluster(stateDir);
  const text = (await state.text('cluster.yaml'))!;
  return {
    document: { kind: 'Topology', topology: topologyDocument(text).toJS() as unknown },
    table: normalizeOldFormatLineEnds(text).trimEnd(),
    notes: [
      nextStep(
        `save the output as ${suggestedTopologyFile()}, edit it, then ${applyCommand(suggestedTopologyFile())}`,
      ),
    ],
  };
}

/** Formats up to 8 stored the line ends of the operator's file. */
function normalizeOldFormatLineEnds(text: string): string {
  return text.replace(/\r\n?/g, '\n');
}
