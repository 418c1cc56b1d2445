/** Creates an etcd key-value client from the cluster configuration in a state directory. */
import { systemClock } from '@etcd-agent/platform';
import type { CommandContext } from '../../base/context.js';
import { requireBootstrappedRecord, wantedNodes } from '../../cluster/core/finished-record.js';
import { openCluster } from '../../cluster/core/open-cluster.js';
import { viewCluster } from '../../cluster/core/probe-members.js';
import { readAdminCredentials } from '../../store/ca/authority.js';
import { FailoverKeyClient } from './failover-key-client.js';

/** Returns an etcd key-value client that connects on first use. Throws Failure if the cluster is not bootstrapped yet. */
export async function openKeyClient(
  { stateDir, terminal }: CommandContext,
  answerBytesMax: number,
): Promise<FailoverKeyClient> {
  const cluster = await openCluster(stateDir);
  const nodeAddresses = wantedNodes(cluster.nodeAddresses, await requireBootstrappedRecord(cluster));
  const credentials = await readAdminCredentials(cluster.state);
  return new FailoverKeyClient({
    look: () => viewCluster(nodeAddresses, credentials),
    credentials,
    answerBytesMax,
    clock: systemClock,
    note: terminal.show,
  });
}
