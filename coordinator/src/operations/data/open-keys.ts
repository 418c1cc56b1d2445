/** Creates a key client for the cluster described by a state directory. */
import { systemClock } from '@etcd-agent/platform';
import type { CommandContext } from '../../base/context.js';
import { finishedRecord, wantedNodes } from '../../cluster/core/finished-record.js';
import { openCluster } from '../../cluster/core/open-cluster.js';
import { viewCluster } from '../../cluster/core/probe-members.js';
import { readAdminCredentials } from '../../store/ca/authority.js';
import { KeyReach } from './key-reach.js';

/** Connects lazily, on the first request. Throws Failure if the cluster is not bootstrapped yet. */
export async function openKeys(
  { stateDir, terminal }: CommandContext,
  answerBytesMax: number,
): Promise<KeyReach> {
  const cluster = await openCluster(stateDir);
  const nodeAddresses = wantedNodes(cluster.nodeAddresses, await finishedRecord(cluster));
  const credentials = await readAdminCredentials(cluster.state);
  return new KeyReach({
    look: () => viewCluster(nodeAddresses, credentials),
    credentials,
    answerBytesMax,
    clock: systemClock,
    note: terminal.show,
  });
}
