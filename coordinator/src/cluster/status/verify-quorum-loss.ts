/**
 * Checks an agent's report of quorum loss before advising the operator. An agent also finds no quorum if its node is
 * isolated or its TLS handshakes fail, and its report can be several seconds old.
 */
import type { HealStatus } from '@etcd-agent/protocol';
import type { Cluster } from '../record/open-cluster.js';
import { clusterSummary, servingNodesOf } from './cluster-summary.js';
import { gatherStatus } from './gather.js';
import { certificateRemedy } from './security/trust.js';

interface QuorumLossEvidence {
  readonly servingNodes: readonly string[];
  /** Returns the commands that fix a TLS failure, if the node reports quorum loss because of one. */
  readonly tlsRemedyOf: (node: string) => readonly string[] | undefined;
}

/** Queries the cluster as `status` does. Returns undefined, without a query, if no agent reports quorum loss. */
export async function verifyQuorumLoss(
  cluster: Cluster,
  statuses: readonly HealStatus[],
): Promise<QuorumLossEvidence | undefined> {
  const reporters = statuses
    .filter(({ waiting }) => waiting.some(({ rule }) => rule === 'quorumLost'))
    .map(({ node }) => node);
  if (reporters.length === 0) return undefined;
  const summary = clusterSummary(await gatherStatus(cluster));
  return {
    servingNodes: servingNodesOf(summary),
    tlsRemedyOf: (node) => (reporters.includes(node) ? certificateRemedy(node, summary.trust) : undefined),
  };
}
