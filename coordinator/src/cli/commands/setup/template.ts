/** `coordinator template`: prints a topology for the given addresses, the annotated example or the JSON schema. */

import { nameSchema } from '@etcd-agent/protocol';
import { applyCommand, withPackageOption } from '../../../base/advice/apply-commands.js';
import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator, rerunCommandWithOption } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import { describesOtherCluster } from '../../../store/state/select-cluster.js';
import { parseTopology } from '../../../store/topology/read.js';
import { topologyJsonSchema } from '../../../store/topology/schema/schema.js';
import { shortTemplate } from '../../../store/topology/short-template.js';
import { annotatedTemplate } from '../../../store/topology/template.js';
import { parseTemplateNodes } from '../../../store/topology/template-nodes.js';
import type { CliOptions } from '../../definitions/index.js';

export async function templateHandler(
  _context: CommandContext,
  { addresses, name, application, schema }: CliOptions<'template'>,
): Promise<CommandView> {
  if (application !== undefined && addresses.length === 0)
    throw new Failure({
      exit: 'usage',
      what: '--for requires the addresses of the hosts',
      next: `${coordinator()} template ADDRESS ADDRESS ADDRESS --for ${application} > cluster.yaml`,
    });
  if (schema && (addresses.length > 0 || name !== undefined))
    throw new Failure({
      exit: 'usage',
      what: '--schema takes no addresses and no --name',
      next: `${coordinator()} template --schema`,
    });
  if (schema) {
    const document = { kind: 'TopologySchema', schema: topologyJsonSchema() };
    return { document, table: JSON.stringify(document.schema, null, 2) };
  }
  const nameIssue = nameSchema.optional().safeParse(name).error?.issues[0];
  if (nameIssue !== undefined)
    throw new Failure({
      exit: 'usage',
      what: `--name ${JSON.stringify(name)} ${nameIssue.message}`,
      next: rerunCommandWithOption('--name', 'NAME'),
    });
  if (addresses.length === 0) return templateView(annotatedTemplate(name), name, 'edit it, then', []);
  const text = shortTemplate(parseTemplateNodes(addresses), application, name);
  const { warnings } = parseTopology(text, 'the generated topology', () => '');
  return templateView(
    text,
    name,
    'then',
    warnings.map(({ path, message }) => warning('requested', `${path}: ${message}`)),
  );
}

function templateView(
  text: string,
  name: string | undefined,
  then: string,
  warnings: readonly string[],
): CommandView {
  const file = describesOtherCluster('cluster.yaml', name) ? `${name}.yaml` : 'cluster.yaml';
  const apply = withPackageOption(applyCommand(file));
  return {
    document: { kind: 'TopologyTemplate', text },
    table: text.trimEnd(),
    notes: [...warnings, nextStep(`save the output as ${file}, ${then} ${apply}`)],
  };
}
