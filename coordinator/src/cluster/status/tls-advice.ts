/** An agent whose reads fail in the TLS handshake reports a lost quorum. This checks for that before its advice is shown. */
import { handshakeError } from '@etcd-agent/platform';
import type { HealStatus } from '@etcd-agent/protocol';
import { readAdminCredentials } from '../../store/ca/authority.js';
import type { Cluster } from '../core/open-cluster.js';
import { clusterStatus } from './cluster-status.js';
import { gatherStatus } from './gather.js';
import { remedyFor } from './trust.js';

/** Undefined if the agent's own advice stands. */
export async function tlsRemedy(
  cluster: Cluster,
  status: HealStatus | undefined,
): Promise<readonly string[] | undefined> {
  if (!status?.waiting.some(({ rule }) => rule === 'quorumLost')) return undefined;
  // Handshakes first: without a quorum, the full status waits for several timeouts.
  const credentials = await readAdminCredentials(cluster.state);
  const errors = await Promise.all(
    cluster.nodeAddresses.map(({ clientURL }) => handshakeError(clientURL, credentials)),
  );
  if (errors.every((error) => error === undefined)) return undefined;
  return remedyFor(status.node, clusterStatus(await gatherStatus(cluster)).trust);
}
