/** `coordinator init`. */

import { applyCommand, withPackageOption } from '../../../base/advice/apply-commands.js';
import { nextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import { initStateDirectory } from '../../../operations/setup/init-state.js';
import { inspectedClusterId } from '../../../store/topology/inspected-cluster.js';
import type { CliOptions } from '../../definitions/index.js';

export async function initHandler(
  context: CommandContext,
  { file }: CliOptions<'init'>,
): Promise<CommandView> {
  const { stateDir } = context;
  const reading = await initStateDirectory(context, file);
  const { topology, warnings } = reading;
  const nodes = topology.nodes.map(({ name }) => name);
  return {
    document: { kind: 'Init', cluster: topology.name, state: stateDir, nodes, warnings },
    table: `Cluster ${topology.name} initialized in ${stateDir}: 3 CAs, ${nodes.length} nodes. Back up the state directory: ${coordinator()} backup init`,
    notes: [
      ...warnings.map(({ where, path, message }) => warning('requested', `${where}: ${path} ${message}`)),
      ...(inspectedClusterId(reading) === undefined
        ? [
            nextStep(
              `for every node: ${coordinator()} token ${nodes[0]} > token, copy the file to the host, then run on that host: etcd-agent enrol --token-file token`,
            ),
            `then: ${coordinator()} bootstrap`,
          ]
        : [
            nextStep(withPackageOption(`${coordinator()} install`)),
            `then, ${refusalAdvice.keepRunningCluster().next}`,
          ]),
      `to change the topology, edit ${file}, then: ${applyCommand(file, '--no-converge')}`,
    ],
  };
}
