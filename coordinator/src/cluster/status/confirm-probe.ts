/** Checks a failed probe of the members against the agents, because the fault may be on this host. */
import { isConnectFailure } from '@etcd-agent/etcd';
import { readAdminCredentials } from '../../store/ca/authority.js';
import { queryOptional } from '../agents/optional-query.js';
import { withAgents } from '../agents/query-agents.js';
import type { NodeLink } from '../link/dial-node.js';
import { type ClusterView, type EndpointView, probeCluster } from '../members/probe-members.js';
import type { Cluster } from '../record/open-cluster.js';
import type { AgentsView } from './gather-agents.js';

const secondConnectMsMax = 1_000;

export interface ConfirmedProbe {
  readonly observed: ClusterView;
  /** The nodes whose members this host cannot reach, but which have just served their own agent a linearizable read. */
  readonly agentReads: readonly string[];
  /** The same for the members that this host reaches, but whose reads time out. */
  readonly disputedReads: readonly string[];
}

export async function confirmProbe(
  cluster: Cluster,
  first: ClusterView,
  { reports }: AgentsView,
  probeAgain: () => Promise<ClusterView>,
): Promise<ConfirmedProbe> {
  const showsQuorum = first.endpoints.some(({ health, commits }) => health.kind === 'healthy' || commits);
  // A member that knows no leader confirms its own failure.
  const failed = first.endpoints.filter(
    (each) => (isUnreachable(each) || hasTimedOut(each)) && each.status?.leader !== 'none',
  );
  // An agent's last poll may predate a failure, or have suffered from the same load as this host.
  const doubtful = failed.filter((endpoint) => {
    const report = reports.find(({ node }) => node === endpoint.name);
    if (report === undefined) return false;
    return (report.view?.etcd ?? 'healthy') === 'healthy' || (!showsQuorum && hasTimedOut(endpoint));
  });
  const serving = await servingTheirAgents(cluster, doubtful);
  const lacksWitness =
    reports.length === 0 && !showsQuorum && failed.some(({ status }) => status !== undefined);
  const probesAgain = lacksWitness || serving.some(hasTimedOut);
  const observed = probesAgain ? await probeAgain() : first;
  // A member that refused the connection may also have started since.
  const { endpoints } = probesAgain ? observed : await connectAgain(cluster, serving);
  const again = endpoints.filter(({ name }) => serving.some((each) => each.name === name));
  return {
    observed,
    agentReads: again.filter(isUnreachable).map(({ name }) => name),
    disputedReads: again
      .filter((each) => each.health.kind !== 'healthy' && hasTimedOut(each))
      .map(({ name }) => name),
  };
}

async function servingTheirAgents(
  cluster: Cluster,
  endpoints: readonly EndpointView[],
): Promise<EndpointView[]> {
  if (endpoints.length === 0) return [];
  const servesAgent = async (link: NodeLink): Promise<EndpointView[]> => {
    const result = await queryOptional(link, ({ call }) => call('node.observe', {}));
    const serves =
      result.kind === 'answered' && result.value.etcd.kind === 'answering' && result.value.etcd.healthy;
    return serves ? endpoints.filter(({ name }) => name === link.nodeAddress.name) : [];
  };
  const nodes = addressesOf(cluster, endpoints);
  return (await withAgents(cluster, nodes, ({ links }) => Promise.all(links.map(servesAgent)), true)).flat();
}

async function connectAgain(cluster: Cluster, endpoints: readonly EndpointView[]): Promise<ClusterView> {
  if (endpoints.length === 0) return { endpoints, members: undefined };
  const credentials = await readAdminCredentials(cluster.state);
  return probeCluster(addressesOf(cluster, endpoints), credentials, secondConnectMsMax, {
    watchesCommits: false,
  });
}

function addressesOf(
  { nodeAddresses }: Cluster,
  endpoints: readonly EndpointView[],
): Cluster['nodeAddresses'] {
  return nodeAddresses.filter(({ name }) => endpoints.some((each) => each.name === name));
}

function isUnreachable({ health }: EndpointView): boolean {
  return health.kind === 'unhealthy' && isConnectFailure(health.why);
}

/** Whether the read or the test write timed out on an open connection. */
function hasTimedOut(endpoint: EndpointView): boolean {
  const { health, writeError } = endpoint;
  if (health.kind === 'healthy') return writeError?.kind === 'deadline';
  return health.error === 'deadline' && !isUnreachable(endpoint);
}
