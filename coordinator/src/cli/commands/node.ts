/** `coordinator node accept-disk NODE`: the empty file system under the data dir is the right one. */
import { coordinator } from '../../base/advice/coordinator.js';
import type { CommandContext } from '../../base/context.js';
import type { View } from '../../base/view.js';
import { askAgents, withAgents } from '../../cluster/core/ask-agents.js';
import { nodeAddressOf, openCluster } from '../../cluster/core/open-cluster.js';
import { audit } from '../../store/audit/audit.js';
import { operatorName } from '../../store/audit/operator.js';

export async function acceptDisk({ stateDir }: CommandContext, node: string): Promise<View> {
  const cluster = await openCluster(stateDir);
  const nodeAddress = nodeAddressOf(cluster, node, 'node accept-disk');
  const by = operatorName();
  const { answered, silent } = await withAgents(cluster, [nodeAddress], (reached) =>
    askAgents(reached, (link) => link.call('disk.accept', { by })),
  );
  const fileSystem = answered[0]?.value.fileSystem;
  const failure = silent[0]?.failure;
  await audit(cluster.state, {
    action: 'node accept-disk',
    node,
    outcome: failure === undefined ? 'ok' : failure.parts.exit === 'refused' ? 'refused' : 'failed',
    detail: failure === undefined ? { fileSystem } : { why: failure.parts.what },
  });
  if (failure !== undefined) throw failure;
  return {
    document: { kind: 'AcceptDisk', node, fileSystem },
    table: `${node}: file system ${fileSystem} under ${nodeAddress.dataDir} is accepted`,
    notes: [`next: ${coordinator()} explain ${node}`],
  };
}
