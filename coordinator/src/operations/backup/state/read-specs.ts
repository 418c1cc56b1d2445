/**
 * Collects the member specs from all agents, including agents that were added, moved or re-enrolled after this state
 * directory was copied.
 */
import { readCertificate } from '@etcd-agent/pki';
import type { AdoptionStatus, MemberSpec, Revocations } from '@etcd-agent/protocol';
import { connectToAgents, type FailedAgent } from '../../../cluster/agents/query-agents.js';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import { dialNode, matchesCertificatePin, type NodeLink } from '../../../cluster/link/dial-node.js';
import { type Cluster, clusterLinkCredentials } from '../../../cluster/record/open-cluster.js';
import { agentCopyStatus } from '../../../cluster/state-copies/copy-status.js';
import { type AgentStateCopy, readAgentCopy } from '../../../cluster/state-copies/read-copy.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import { type NodeAddress, nodeAddressesOf } from '../../../store/topology/node-addresses.js';

type Agent = MemberSpec['agents'][number];

interface SpecResponse {
  readonly spec: MemberSpec | null;
  readonly certificate: string;
  readonly hasData: boolean;
  readonly adoptionStage: AdoptionStatus['stage'];
  /** The agent's etcd user and password, if it has any. */
  readonly login: string | undefined;
  readonly revoked: Revocations | undefined;
  readonly stateCopy: AgentStateCopy | undefined;
}

export interface AgentSpecs {
  readonly newest: MemberSpec | undefined;
  /** Each agent's response, keyed by node name. */
  readonly responses: ReadonlyMap<string, SpecResponse>;
  readonly unreachable: readonly FailedAgent[];
}

/**
 * Reads each agent's member spec, starting with the agents whose public keys are in the state directory. Any other
 * agent is trusted only if its certificate is signed by the agent CA and pinned in the newest spec.
 */
export async function readAgentSpecs(
  cluster: Cluster,
  start: readonly NodeAddress[],
  withCopies: boolean,
): Promise<AgentSpecs> {
  const readsCopies = withCopies && (await agentCopyStatus(cluster)) !== 'off';
  const credentials = await clusterLinkCredentials(cluster);
  const { links, failures } = await connectToAgents(cluster, start, true);
  const responses = new Map<string, SpecResponse>();
  const unreachable = new Map(failures.map((each) => [each.nodeAddress.name, each]));
  const query = async (nodeAddress: NodeAddress, link: NodeLink | Promise<NodeLink>) => {
    try {
      responses.set(nodeAddress.name, await querySpec(await link, readsCopies ? cluster.state : undefined));
      unreachable.delete(nodeAddress.name);
    } catch (error) {
      unreachable.set(nodeAddress.name, { nodeAddress, failure: toNodeFailure(nodeAddress, error) });
    }
  };
  const follow = (agent: Agent) => {
    const nodes = [{ name: agent.name, address: agent.address, agentPort: agent.port }];
    const nodeAddress = nodeAddressesOf({ ...cluster.topology, nodes })[0]!;
    return query(nodeAddress, dialNode(nodeAddress, cluster.topology.name, credentials, agent));
  };

  await Promise.all(links.map((link) => query(link.nodeAddress, link)));
  let newest: MemberSpec | undefined;
  // A spec may list additional agents, which may in turn have newer specs. Repeat until no newer spec is found.
  for (
    let next = newestOf(responses);
    next !== undefined && next.generation > (newest?.generation ?? 0);
    next = newestOf(responses)
  ) {
    newest = next;
    await Promise.all(
      next.agents
        .filter((agent) => !isPinnedCertificate(responses.get(agent.name)?.certificate, agent))
        .map(follow),
    );
  }
  const isDesired = (node: string) =>
    newest === undefined ||
    (newest.agents.some(({ name }) => name === node) && !newest.unwanted.includes(node));
  return {
    newest,
    responses,
    unreachable: [...unreachable.values()].filter(({ nodeAddress }) => isDesired(nodeAddress.name)),
  };
}

/**
 * Reads the copies of agents that no known spec pins, because another directory has enrolled them all. The backup key
 * authenticates a copy, and nothing else is taken from such an agent.
 */
export async function readUnpinnedCopies(
  cluster: Cluster,
  nodes: readonly NodeAddress[],
): Promise<AgentStateCopy[]> {
  const credentials = await clusterLinkCredentials(cluster);
  const read = async (node: NodeAddress): Promise<AgentStateCopy> => {
    const link = await dialNode(node, cluster.topology.name, credentials, undefined);
    return readAgentCopy(link, cluster.state).finally(() => link.close());
  };
  // The caller has already reported each of these nodes as unreachable.
  const results = await Promise.allSettled(nodes.map(read));
  return results.flatMap((each) =>
    each.status === 'fulfilled' && each.value.copy.kind === 'decrypted' ? [each.value] : [],
  );
}

export function isPinnedCertificate(certificate: string | undefined, agent: Agent): certificate is string {
  return certificate !== undefined && matchesCertificatePin(readCertificate(certificate), agent);
}

/** Also reads the agent's copy of the state if `local` is given. */
async function querySpec(link: NodeLink, local: StateDir | undefined): Promise<SpecResponse> {
  try {
    const [{ spec }, { dataDir }, { lists }, { login }, { stage }, stateCopy] = await Promise.all([
      link.call('spec.get', {}),
      link.call('node.observe', {}),
      link.call('pki.revocations', {}),
      link.call('login.get', {}),
      link.call('adopt.status', {}),
      local && readAgentCopy(link, local),
    ]);
    return {
      spec,
      stateCopy,
      certificate: link.certificate,
      login: login ?? undefined,
      adoptionStage: stage,
      hasData: dataDir.kind === 'ours',
      revoked: lists ?? undefined,
    };
  } finally {
    link.close();
  }
}

function newestOf(responses: AgentSpecs['responses']): MemberSpec | undefined {
  return [...responses.values()]
    .flatMap(({ spec }) => spec ?? [])
    .sort((a, b) => b.generation - a.generation)[0];
}
