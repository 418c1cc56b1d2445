/**
 * Renews node certificates without changing their keys or restarting anything. A failure on one node does not block the
 * others.
 */
import { caNames, certificateUse, clientCertificateName, type NodeObservation } from '@etcd-agent/protocol';
import { type AgentResponses, queryAgents } from '../../../cluster/agents/query-agents.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { readNodeRecord } from '../../../cluster/link/node-records.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { publishSpecsToAll } from '../../../cluster/specs/publish-specs.js';
import type { AdoptedPki } from '../../../store/ca/adopted.js';
import { issueAgentCertificate } from '../../../store/ca/issue.js';
import { type CertificateRow, certificateRowOf } from '../../../store/ca/ledger/certificate-row.js';
import type { NodeCertificateState } from '../../../store/ca/plan/renewal.js';
import { readAuthority } from '../../../store/ca/signing-authority.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { certificatePublicKey } from './renew-local.js';
import { recordReplacedAgentKey } from './replace-keys.js';

type Views = NodeObservation['certificates'];

export function nodeCertificateFacts(
  node: string,
  certificates: Views,
  record?: AdoptedPki,
): NodeCertificateState {
  const entry = record?.nodes.find((each) => each.node === node);
  const validityOf = (name: string) => {
    const found = certificates.find((each) => each.name === name);
    if (found === undefined) return undefined;
    const notBefore = new Date(found.notBefore);
    const { sha256, follower } = found;
    const validity = { notBefore, notAfter: new Date(found.notAfter), sha256, follower };
    if (sha256 !== entry?.etcd?.sha256 && sha256 !== entry?.peer?.sha256) return validity;
    return { ...validity, adopted: name === 'etcd' && entry.needsCaKey ? 'fixed' : 'renewable' } as const;
  };
  const authorities = (['etcd', 'peer', 'agent'] as const).flatMap((name) => {
    const validity = validityOf(caNames[name].current);
    return validity === undefined ? [] : [[name, validity] as const];
  });
  return {
    ...{ node, agent: validityOf('agent'), etcd: validityOf('etcd'), peer: validityOf('peer') },
    client: validityOf(clientCertificateName),
    authorities: Object.fromEntries(authorities),
    previous: certificates
      .filter(({ name }) => certificateUse(name) === 'previous')
      .map(({ sha256 }) => sha256),
    inUse: [caNames.etcd.loaded, caNames.peer.loaded].flatMap((name) => validityOf(name) ?? []),
  };
}

type Renewing = Promise<AgentResponses<readonly CertificateRow[]>>;

/**
 * Renews the agent certificates. All agents are first switched from certificate pinning to public key pinning, so that
 * an agent that misses the renewal still accepts the other agents' new certificates. Throws Failure if any agent cannot
 * be switched. `connections` must include every node that has not been removed.
 */
export async function renewAgentCertificates(
  cluster: Cluster,
  record: ClusterRecord,
  connections: AgentConnections,
  nodes: readonly string[],
): Renewing {
  const { state, topology } = cluster;
  for (const link of connections.links) await recordReplacedAgentKey(state, link);
  await publishSpecsToAll(cluster, { ...record, pinsKeys: true }, connections);
  const now = new Date();
  const authority = await readAuthority(state, 'agent', now);
  return queryAgents(restrictToNodes(connections, nodes), async (link) => {
    const { nodeAddress } = link;
    const key = certificatePublicKey((await readNodeRecord(state, nodeAddress.name))!.certificate);
    const certificate = await issueAgentCertificate(authority, topology.name, nodeAddress, key, now);
    await link.call('link.renew', { certificate, agentCa: authority.trusted });
    return [certificateRowOf(nodeAddress.name, 'agent', certificate)];
  });
}

export function restrictToNodes({ links }: AgentConnections, nodes: readonly string[]): AgentConnections {
  return { links: links.filter(({ nodeAddress }) => nodes.includes(nodeAddress.name)), failures: [] };
}
