/**
 * Lets the operator confirm that an empty file system is the correct location for a node's data directory, so that the
 * agent can use it.
 */
import type { AgentMethods, RpcResult } from '@etcd-agent/protocol';
import type { CommandContext } from '../../../base/context.js';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { nodeAddressOf, openCluster } from '../../../cluster/record/open-cluster.js';
import { operatorName } from '../../../store/audit/operator.js';
import type { Change } from '../../runner/change.js';

/** Builds the `node accept-disk` operation. The operation's result identifies the accepted file system. */
export function acceptDiskChange(
  { stateDir }: CommandContext,
  node: string,
): Change<NodeLink, string, RpcResult<AgentMethods, 'disk.accept'>> {
  return {
    action: 'node accept-disk',
    interruptsMembers: false,
    excludesMaintenance: false,
    duringAdoption: 'onceTaken',
    urgent: true,
    async observe(scope) {
      const cluster = await openCluster(stateDir);
      const { links, failures } = await scope.agents(cluster, [
        nodeAddressOf(cluster, node, 'node accept-disk'),
      ]);
      if (links[0] === undefined) throw failures[0]!.failure;
      return links[0];
    },
    plan: ({ nodeAddress }) =>
      `accept the file system that now contains ${formatDataDirectories(nodeAddress)}`,
    outline: (step) => ({ nodes: [node], steps: [step] }),
    execute: (step, link, operation) =>
      operation.step(step, () =>
        link.call('disk.accept', { by: operatorName() }).catch((error: unknown) => {
          throw toNodeFailure(link.nodeAddress, error);
        }),
      ),
    audit: (after) => ({ after }),
  };
}

export function formatDataDirectories({ dataDir, walDir }: NodeLink['nodeAddress']): string {
  return walDir === undefined ? dataDir : `${dataDir} and ${walDir}`;
}
