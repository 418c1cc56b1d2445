/**
 * Checks for TLS failures before advising the operator on quorum loss. To an agent, failed TLS handshakes look like a
 * loss of quorum.
 */
import type { HealStatus } from '@etcd-agent/protocol';
import type { Cluster } from '../record/open-cluster.js';
import { clusterSummary } from './cluster-summary.js';
import { gatherStatus } from './gather.js';
import { certificateRemedy } from './security/trust.js';

/**
 * If an agent reports quorum loss but the real cause is a TLS failure, returns the commands that fix the failure.
 * Otherwise returns undefined.
 */
export async function tlsRemedy(
  cluster: Cluster,
  status: HealStatus | undefined,
): Promise<readonly string[] | undefined> {
  if (!status?.waiting.some(({ rule }) => rule === 'quorumLost')) return undefined;
  return certificateRemedy(status.node, clusterSummary(await gatherStatus(cluster)).trust);
}
