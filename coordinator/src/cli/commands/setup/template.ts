/** `coordinator template`: prints a commented topology file or its JSON schema. */

import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import { topologyTemplate } from '../../../store/topology/template.js';
import type { CliOptions } from '../../definitions/index.js';

export async function templateHandler(
  _context: CommandContext,
  options: CliOptions<'template'>,
): Promise<CommandView> {
  if (!options.schema) {
    return {
      document: { kind: 'TopologyTemplate', text: topologyTemplate },
      table: topologyTemplate.trimEnd(),
      notes: [
        nextStep(
          `save the output as cluster.yaml, edit it, then ${coordinator()} apply -f cluster.yaml --converge --package FILE`,
        ),
      ],
    };
  }
  const { topologyJsonSchema } = await import('../../../store/topology/schema/schema.js');
  const schema = topologyJsonSchema();
  return { document: { kind: 'TopologySchema', schema }, table: JSON.stringify(schema, null, 2) };
}
